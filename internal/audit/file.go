package audit

import (
	"io"
	"os"
	"syscall"
)

// Stdout is the path that selects standard output.
const Stdout = "-"

// destination is an open log.
type destination interface {
	io.WriteCloser
	Sync() error
}

// stream is a pipe, a terminal or standard output, none of which can be synced.
type stream struct {
	io.Writer
	close func() error
}

func (stream) Sync() error    { return nil }
func (s stream) Close() error { return s.close() }

// openFile opens a log for appending. If its last line is incomplete, as after a crash or on a full
// disk, it ends that line so that the next record can be parsed.
func openFile(path string) (destination, error) {
	if path == Stdout {
		return stream{os.Stdout, func() error { return nil }}, nil
	}
	// With O_NONBLOCK a named pipe without a reader is an error instead of an endless wait.
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE|syscall.O_NONBLOCK, 0o600)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err == nil && !info.Mode().IsRegular() {
		return stream{f, f.Close}, nil
	}
	if err == nil && endsInsideLine(path, info.Size()) {
		_, err = f.WriteString("\n")
	}
	if err != nil {
		_ = f.Close() // the first error is the cause
		return nil, err
	}
	return f, nil
}

func endsInsideLine(path string, size int64) bool {
	f, err := os.Open(path)
	if err != nil {
		return false // the log may be write-only
	}
	defer func() { _ = f.Close() }() // it was only read
	var last [1]byte
	_, err = f.ReadAt(last[:], size-1)
	return err == nil && last[0] != '\n'
}
