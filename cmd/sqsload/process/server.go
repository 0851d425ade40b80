package process

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"sqsgate/cmd/sqsload/sqs"
)

const (
	startTimeout = 30 * time.Second
	stopTimeout  = 15 * time.Second // the server itself takes at most 10 s
	logTail      = 4 << 10          // bytes of a failed server's log that are shown
)

// InMemory is the flag for a server without a data directory.
const InMemory = "--in-memory"

// Server is a gateway, a topic server or both, on free ports and an empty data directory of its own.
type Server struct {
	binary   string
	topicd   bool   // it is only a topic server
	ydb      string // the address of its topic server, if it is only a gateway
	flags    []string
	dir      string
	ready    struct{ SQS, Admin, Topic string }
	endpoint sqs.Endpoint // unset if it is only a topic server

	mu     sync.Mutex // guards cmd and exited, which a restart replaces
	cmd    *exec.Cmd
	exited chan struct{} // closed when the process has exited
	exit   error         // exit status, valid after exited is closed
}

// Start runs binary and waits until it is ready. It creates a data directory in parent, which Close
// removes. flags are appended to the serve command.
func Start(ctx context.Context, binary, parent string, flags ...string) (*Server, error) {
	return (&Server{binary: binary, flags: flags}).startIn(ctx, parent)
}

// StartTopicd starts a topic server without a gateway.
func StartTopicd(ctx context.Context, binary, parent string, flags ...string) (*Server, error) {
	return (&Server{binary: binary, flags: flags, topicd: true}).startIn(ctx, parent)
}

// StartGateway starts one of several gateways in front of the topic server s. flags must set the peer secret.
func (s *Server) StartGateway(ctx context.Context, flags ...string) (*Server, error) {
	return (&Server{binary: s.binary, flags: flags, ydb: s.TopicDSN()}).startIn(ctx, filepath.Dir(s.dir))
}

func (s *Server) startIn(ctx context.Context, parent string) (_ *Server, err error) {
	if s.dir, err = os.MkdirTemp(parent, "sqsload-"); err != nil {
		return nil, fmt.Errorf("creating a data directory: %w", err)
	}
	if err := s.start(ctx, "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0"); err != nil {
		return nil, errors.Join(fmt.Errorf("starting %s: %w", s.binary, err), s.Close())
	}
	return s, nil
}

// Restart kills the server, as the OOM killer would, and starts it again with the same data and
// addresses. It must not be called concurrently.
func (s *Server) Restart(ctx context.Context) error {
	_ = s.cmd.Process.Kill() // If it has already exited, the next line returns at once.
	<-s.exited
	return s.startAgain(ctx)
}

// RestartGracefully stops the server with SIGTERM, as in an upgrade, and starts it again with the same data and addresses.
func (s *Server) RestartGracefully(ctx context.Context) error {
	if err := s.terminate(); err != nil {
		return err
	}
	return s.startAgain(ctx)
}

func (s *Server) startAgain(ctx context.Context) error {
	// Only a killed server leaves its ready file.
	if err := os.RemoveAll(filepath.Join(s.dir, "ready.json")); err != nil {
		return fmt.Errorf("restarting the server: %w", err)
	}
	if err := s.start(ctx, s.ready.SQS, s.ready.Topic, s.ready.Admin); err != nil {
		return fmt.Errorf("restarting the server: %w", err)
	}
	return nil
}

// ReplaceFlag replaces a flag of the server, from its next restart on.
func (s *Server) ReplaceFlag(old, replacement string) {
	others := slices.DeleteFunc(slices.Clone(s.flags), func(flag string) bool { return flag == old })
	s.flags = append(others, replacement)
}

// start runs the server on these addresses and waits until it serves.
func (s *Server) start(ctx context.Context, listen, topic, admin string) error {
	log, err := os.OpenFile(filepath.Join(s.dir, "log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }() // the child has its own descriptor
	ready := filepath.Join(s.dir, "ready.json")
	command := []string{"serve", "--listen=" + listen, "--admin-listen=" + admin}
	storage := []string{"--topic-listen=" + topic, "--data-dir=" + filepath.Join(s.dir, "data")}
	switch {
	case s.topicd:
		command = []string{"topicd"}
	case s.ydb != "":
		storage = []string{"--ydb=" + s.ydb, "--peer-listen=127.0.0.1:0", "--stop-delay=0s"}
	case slices.Contains(s.flags, InMemory):
		storage = storage[:1]
	}
	flags := slices.Concat(command, storage, []string{"--ready-file=" + ready}, s.flags)
	cmd := exec.Command(s.binary, flags...) //nolint:noctx // Close stops it gracefully; a context would kill it
	// Use an environment variable, because versions without this setting ignore it.
	cmd.Env = append(os.Environ(), "SQSGATE_ADMIN_PROFILES=true")
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = group()
	if err := cmd.Start(); err != nil {
		return err
	}
	exited := make(chan struct{})
	s.mu.Lock()
	s.cmd = cmd
	s.exited = exited
	s.mu.Unlock()
	go func() {
		s.exit = cmd.Wait()
		close(exited)
	}()
	return s.await(ctx, ready)
}

// await waits for the ready file, which is written atomically.
func (s *Server) await(ctx context.Context, file string) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		data, err := os.ReadFile(file)
		if err == nil {
			if err := json.Unmarshal(data, &s.ready); err != nil {
				return fmt.Errorf("reading the ready file: %w", err)
			}
			if !s.topicd {
				s.endpoint, err = sqs.ParseEndpoint("http://"+s.ready.SQS, false)
			}
			return err
		}
		select {
		case <-tick.C:
		case <-s.exited:
			return fmt.Errorf("the server exited (%w): %s", s.exit, s.log())
		case <-ctx.Done():
			return fmt.Errorf("the server is not ready: %w", ctx.Err())
		}
	}
}

func (s *Server) log() string {
	data, err := os.ReadFile(filepath.Join(s.dir, "log"))
	if err != nil {
		return err.Error()
	}
	return string(bytes.TrimSpace(data[max(0, len(data)-logTail):]))
}

// Endpoint is the address of the SQS API.
func (s *Server) Endpoint() sqs.Endpoint { return s.endpoint }

// TopicDSN is the address of the Topic API, with the database.
func (s *Server) TopicDSN() string { return "grpc://" + s.ready.Topic + "/local" }

// PID returns the ID of the current server process.
func (s *Server) PID() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.cmd.Process.Pid
}

// Close stops the server, gracefully if possible, and removes its data. It returns an error if the
// server did not exit cleanly.
func (s *Server) Close() error {
	var err error
	if s.cmd != nil {
		err = s.terminate()
	}
	return errors.Join(err, os.RemoveAll(s.dir))
}

func (s *Server) terminate() error {
	select {
	case <-s.exited:
		return fmt.Errorf("the server exited early (%w): %s", s.exit, s.log())
	default:
	}
	_ = s.cmd.Process.Signal(syscall.SIGTERM) // It may already have exited.
	select {
	case <-s.exited:
	case <-time.After(stopTimeout):
		_ = s.cmd.Process.Kill() // It may already have exited.
		<-s.exited
		return fmt.Errorf("the server did not stop within %s and was killed", stopTimeout)
	}
	if s.exit != nil {
		return fmt.Errorf("stopping the server: %w: %s", s.exit, s.log())
	}
	return nil
}
