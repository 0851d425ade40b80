package store

import (
	"errors"
	"fmt"
)

var (
	// ErrLocked is returned by Open when another process, or another Store of this one, has the data directory open.
	ErrLocked = errors.New("data directory is in use by another process")
	// ErrDiskFull means that the file system has less free space than the op needs (see Room). The op was not
	// applied. The store keeps running, and accepts the op once there is enough space.
	ErrDiskFull = errors.New("disk is full")
	// ErrClosed means that the store was closed before it accepted the op.
	ErrClosed = errors.New("topic store is closed")
	// ErrFailed means that the store could not make a batch durable, or found corruption while running. Nothing
	// more is acknowledged; the process must stop and reopen the store.
	ErrFailed = errors.New("topic store has failed")
	// ErrVersion is returned by Open when the directory has a newer format.
	ErrVersion = errors.New("unknown format version of the topic store")

	errMissing   = errors.New("the file is missing")
	errTruncated = errors.New("the file is truncated")
)

// corruptError reports a corrupt file of the store.
type corruptError struct {
	File string // path of the file, or of the data directory if no single file can be identified
	Err  error
}

func (e *corruptError) Error() string {
	return fmt.Sprintf("topic store is corrupt: %s: %v", e.File, e.Err)
}

func (e *corruptError) Unwrap() error { return e.Err }
