package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/google/renameio/v2"

	"sqsgate/config"
	"sqsgate/internal/retry"
)

// lockTimeout bounds the wait for other commands that edit a keys file.
const lockTimeout = 30 * time.Second

// editKeysFile applies an edit and replaces the file atomically and durably. Concurrent edits take
// turns.
func editKeysFile(ctx context.Context, path string, open func(path string) (*config.KeysFile, error), edit func(*config.KeysFile) error) (err error) {
	defer func(given string) {
		if err != nil {
			err = fmt.Errorf("%s: %w", given, err)
		}
	}(path)
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target // replace the target and keep the link
	}
	// The lock is on the directory, because the file itself is replaced.
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer func() { _ = dir.Close() }() // unlocks the directory
	if err := lockExclusive(ctx, dir); err != nil {
		return err
	}
	file, err := open(path)
	if err != nil {
		return err
	}
	if err := edit(file); err != nil {
		return err
	}
	raw, err := file.Encode()
	if err != nil {
		return err
	}
	if err := replaceSecretFile(path, raw); err != nil {
		return err
	}
	return dir.Sync()
}

// openOrNewKeysFile reads a keys file. A missing file counts as one without keys.
func openOrNewKeysFile(path string) (*config.KeysFile, error) {
	file, err := config.OpenKeysFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return config.NewKeysFile(), nil
	}
	return file, err
}

func lockExclusive(ctx context.Context, f *os.File) error {
	ctx, cancel := context.WithTimeout(ctx, lockTimeout)
	defer cancel()
	for {
		err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if err == nil {
			return nil
		}
		if !errors.Is(err, syscall.EWOULDBLOCK) || !retry.Wait(ctx, 10*time.Millisecond, nil) {
			return fmt.Errorf("cannot lock the directory %s against other edits: %w", f.Name(), err)
		}
	}
}

// replaceSecretFile renames a new file of mode 0600 over path.
func replaceSecretFile(path string, content []byte) error {
	tmp, err := renameio.NewPendingFile(path, renameio.WithPermissions(0o600), renameio.WithTempDir(filepath.Dir(path)))
	if err != nil {
		return err
	}
	defer func() { _ = tmp.Cleanup() }() // It only acts after an error, which is the cause.

	_, err = tmp.Write(content)
	if err := errors.Join(err, copyAccess(tmp.File, path)); err != nil {
		return err
	}
	return tmp.CloseAtomicallyReplace()
}

// copyAccess keeps the owner of the previous file, and its group if the mode was 0640 or 0440.
// Otherwise an edit by root would lock the server out, and a revoked key would stay valid.
func copyAccess(to *os.File, from string) error {
	var old syscall.Stat_t
	if err := syscall.Stat(from, &old); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	if old.Mode&0o077 == 0o040 {
		return errors.Join(to.Chown(int(old.Uid), int(old.Gid)), to.Chmod(0o640))
	}
	return to.Chown(int(old.Uid), -1)
}
