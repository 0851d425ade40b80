package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"syscall"

	"github.com/google/renameio/v2"

	"sqsgate/config"
)

// addresses is the content of the ready file. The address of a port that is not served is empty.
type addresses struct {
	PID   int    `json:"pid"`
	SQS   string `json:"sqs,omitempty"`
	Topic string `json:"topic,omitempty"`
	Admin string `json:"admin,omitempty"`
	Peer  string `json:"peer,omitempty"`
}

// readyFile publishes the listen addresses at the path of --ready-file. The file exists only while
// the process serves.
type readyFile struct {
	path    string // empty if there is no ready file
	written []byte
}

// errForeignFile protects a file that was named by mistake.
var errForeignFile = errors.New("the file exists and is not a ready file, so it is not replaced")

// newReadyFile removes the file of a dead process, so that its addresses are not mistaken for those
// of this one. The file of a live process stays until claim, because this process may still fail
// to start. The error is a *config.Error.
func newReadyFile(path string) (*readyFile, error) {
	f := &readyFile{path: path}
	if path == "" {
		return f, nil
	}
	left, err := f.left()
	if err != nil {
		return nil, f.settingError(err)
	}
	if left != nil && (left.PID == os.Getpid() || !alive(left.PID)) {
		return f, f.claim()
	}
	return f, nil
}

func (f *readyFile) settingError(err error) error {
	return &config.Error{Key: "ready-file", Value: f.path, Err: err}
}

// left reads the file that another process left. It returns nil if there is none.
func (f *readyFile) left() (*addresses, error) {
	raw, err := os.ReadFile(f.path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, err
	}
	a := new(addresses)
	d := json.NewDecoder(bytes.NewReader(raw))
	d.DisallowUnknownFields()
	if d.Decode(a) != nil {
		return nil, errForeignFile
	}
	if a.SQS == "" && a.Topic == "" {
		return nil, errForeignFile
	}
	return a, nil
}

// claim removes the file of another process. Call it once this process holds the addresses and the
// data directory. The error is a *config.Error.
func (f *readyFile) claim() error {
	if f.path == "" {
		return nil
	}
	if err := os.Remove(f.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return f.settingError(err)
	}
	return nil
}

// alive reports whether a process exists, even if it belongs to another user.
func alive(pid int) bool {
	if pid <= 0 {
		return false
	}
	err := syscall.Kill(pid, 0)
	return err == nil || errors.Is(err, syscall.EPERM)
}

func (a addresses) attrs() []any {
	var attrs []any
	for _, one := range []struct{ key, value string }{{"sqs", a.SQS}, {"topic", a.Topic}, {"admin", a.Admin}, {"peer", a.Peer}} {
		if one.value != "" {
			attrs = append(attrs, slog.String(one.key, one.value))
		}
	}
	return attrs
}

// publish writes the file atomically. Call it when all listeners serve.
func (f *readyFile) publish(a addresses) error {
	if f.path == "" {
		return nil
	}
	a.PID = os.Getpid()
	raw, err := json.Marshal(a)
	if err != nil {
		return f.settingError(fmt.Errorf("encoding the addresses: %w", err))
	}
	raw = append(raw, '\n')
	// Other users may need to read the file.
	if err := renameio.WriteFile(f.path, raw, 0o644, renameio.IgnoreUmask(), renameio.WithTempDir(filepath.Dir(f.path))); err != nil {
		return f.settingError(err)
	}
	f.written = raw
	return nil
}

// withdraw removes the file if it is still the one that was written.
func (f *readyFile) withdraw(log *slog.Logger) {
	if f.written == nil {
		return
	}
	raw, err := os.ReadFile(f.path)
	if err == nil && bytes.Equal(raw, f.written) {
		err = os.Remove(f.path)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("cannot remove the ready file", slog.String("path", f.path), slog.Any("error", err))
	}
	f.written = nil
}

// reachable returns a listener's address for clients on this machine. A wildcard socket accepts
// IPv4 even when it is bound to [::], so 127.0.0.1 reaches it.
func reachable(lis net.Listener) string {
	tcp, ok := lis.Addr().(*net.TCPAddr)
	if !ok || !tcp.IP.IsUnspecified() {
		return lis.Addr().String()
	}
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(tcp.Port))
}
