package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"syscall"

	"sqsgate/config"
)

// checkMachine reports the settings that serve would reject on this machine. It changes nothing,
// and tolerates a process that is already running with these settings.
func checkMachine(ctx context.Context, cfg config.Config) error {
	files, err := openFiles(slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	if _, err := shareFiles(cfg, files, true, cfg.Embedded()); err != nil {
		return err
	}
	if err := checkAddresses(ctx, cfg); err != nil {
		return err
	}
	if cfg.ReadyFile != "" {
		_, err := (&readyFile{path: cfg.ReadyFile}).left()
		if err == nil {
			err = writable(filepath.Dir(cfg.ReadyFile))
		}
		if err != nil {
			return &config.Error{Key: "ready-file", Value: cfg.ReadyFile, Err: err}
		}
	}
	if cfg.Embedded() && !cfg.InMemory {
		if err := creatable(cfg.DataDir); err != nil {
			return &config.Error{Key: "data-dir", Value: cfg.DataDir, Err: err}
		}
	}
	return checkAuditLog(cfg.AuditLog)
}

// checkAddresses briefly opens all listen addresses at once. An address in use is an error only if
// another setting has its port, because the server may already be running.
func checkAddresses(ctx context.Context, cfg config.Config) error {
	addresses := []struct{ flag, address string }{
		{"listen", cfg.Listen}, {"admin-listen", cfg.AdminListen}, {"topic-listen", cfg.TopicAddress()}, {"peer-listen", cfg.Peer.Listen},
	}
	opened := make(map[string]string) // flags by port
	for _, one := range addresses {
		unused := one.flag == "topic-listen" && !cfg.Embedded()
		if one.address == "" || unused {
			continue
		}
		lis, err := listen(ctx, one.flag, one.address)
		_, port, _ := net.SplitHostPort(one.address) // listen has read it
		switch {
		case err == nil:
			defer func() { _ = lis.Close() }() // nothing was served
			opened[port] = one.flag
		case !errors.Is(err, syscall.EADDRINUSE):
			return err
		case opened[port] != "":
			return &config.Error{Key: one.flag, Value: one.address, Err: fmt.Errorf("--%s uses the same port", opened[port])}
		}
	}
	return nil
}

// creatable returns an error unless a directory is writable or can be created.
func creatable(dir string) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	for {
		err := writable(dir)
		if !errors.Is(err, fs.ErrNotExist) || filepath.Dir(dir) == dir {
			return err
		}
		dir = filepath.Dir(dir)
	}
}

// writable returns an error unless files can be created in a directory.
func writable(dir string) error {
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	if !info.IsDir() {
		return &fs.PathError{Op: "open", Path: dir, Err: syscall.ENOTDIR}
	}
	const writeAndSearch = 2 | 1
	if err := syscall.Access(dir, writeAndSearch); err != nil {
		return &fs.PathError{Op: "write", Path: dir, Err: err}
	}
	return nil
}

// missingOrEmpty reports whether a directory has no entry.
func missingOrEmpty(dir string) bool {
	entries, err := os.ReadDir(dir)
	return errors.Is(err, fs.ErrNotExist) || (err == nil && len(entries) == 0)
}
