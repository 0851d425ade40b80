package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

// server is a running "sqsgate serve".
type server struct {
	binary  string
	dir     string
	process *exec.Cmd
	exited  chan struct{}
	ports   struct {
		SQS   string `json:"sqs"`
		Admin string `json:"admin"`
	}
}

// startServer returns once the server is ready. The caller stops it.
func startServer(ctx context.Context, binary string) (*server, error) {
	binary, err := filepath.Abs(binary)
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "statuses")
	if err != nil {
		return nil, err
	}
	const anyPort = "127.0.0.1:0"
	s := &server{binary: binary, dir: dir, exited: make(chan struct{})}
	ready := filepath.Join(dir, "ready.json")
	s.process = s.command(ctx, nil, "serve", "--data-dir", "data", "--ready-file", ready, "--log-level", "error",
		"--listen", anyPort, "--admin-listen", anyPort, "--topic-listen", anyPort)
	s.process.Stderr = os.Stderr
	if err := s.process.Start(); err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	go func() {
		_ = s.process.Wait() // stop kills it, so the status says nothing.
		close(s.exited)
	}()
	if err := s.awaitReady(ready); err != nil {
		s.stop()
		return nil, err
	}
	return s, nil
}

// awaitReady reads the ready file. The end of the process's context bounds the wait.
func (s *server) awaitReady(path string) error {
	for {
		if data, err := os.ReadFile(path); err == nil {
			return json.Unmarshal(data, &s.ports)
		}
		select {
		case <-s.exited:
			return fmt.Errorf("the server has ended before it was ready: %v", s.process.ProcessState)
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// command prepares a call of the binary that has only the given variables.
func (s *server) command(ctx context.Context, variables []string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, s.binary, args...) //nolint:gosec // The user names the binary.
	cmd.Dir = s.dir
	cmd.Env = append([]string{"HOME=" + s.dir}, variables...)
	return cmd
}

func (s *server) stop() {
	_ = s.process.Process.Kill() // It may have ended.
	<-s.exited
	_ = os.RemoveAll(s.dir) // It is a temporary directory.
}
