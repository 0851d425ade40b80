package main

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sqsgate/config"
)

func TestReadyFile(t *testing.T) {
	log := slog.New(slog.DiscardHandler)
	dir := t.TempDir()
	path := filepath.Join(dir, "ready.json")
	if err := os.WriteFile(path, []byte(`{"sqs":"127.0.0.1:9","admin":"127.0.0.1:8"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := newReadyFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(path); err == nil {
		t.Error("the file of an earlier process is still there")
	}
	if err := f.publish(addresses{SQS: "127.0.0.1:1", Admin: "127.0.0.1:2"}); err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(path)
	if want := fmt.Sprintf(`{"pid":%d,"sqs":"127.0.0.1:1","admin":"127.0.0.1:2"}`+"\n", os.Getpid()); err != nil || string(got) != want {
		t.Errorf("got %q (%v), want %q", got, err, want)
	}
	if entries, err := os.ReadDir(dir); err != nil || len(entries) != 1 {
		t.Errorf("left beside the file: %v (%v)", entries, err)
	}
	f.withdraw(log)
	f.withdraw(log)
	if _, err := os.Stat(path); err == nil {
		t.Error("the file outlives the process")
	}
}

// An unrelated file is kept and the start fails. The file of a running process is kept until this
// process holds its resources.
func TestReadyFileOfOthers(t *testing.T) {
	log := slog.New(slog.DiscardHandler)
	path := filepath.Join(t.TempDir(), "ready.json")
	write := func(content string) {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	holds := func(want string) {
		t.Helper()
		if got, err := os.ReadFile(path); string(got) != want || (want == "") != errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the file holds %q (%v), want %q", got, err, want)
		}
	}
	for _, precious := range []string{"precious", "{}", `{"sqs":"127.0.0.1:1","more":1}`, "[1]"} {
		write(precious)
		var bad *config.Error
		if _, err := newReadyFile(path); !errors.As(err, &bad) || bad.Key != "ready-file" {
			t.Errorf("with %s: %v", precious, err)
		}
		holds(precious)
	}
	running := fmt.Sprintf(`{"pid":%d,"sqs":"127.0.0.1:1"}`, os.Getppid())
	write(running)
	f, err := newReadyFile(path)
	if err != nil {
		t.Fatal(err)
	}
	holds(running)
	f.withdraw(log) // the start has failed
	holds(running)
	if err := f.claim(); err != nil {
		t.Error(err)
	}
	holds("")
	if err := f.publish(addresses{SQS: "127.0.0.1:2"}); err != nil {
		t.Fatal(err)
	}
	write(running) // a successor's
	f.withdraw(log)
	holds(running)
}

func TestReadyFileThatCannotBeWritten(t *testing.T) {
	f, err := newReadyFile(filepath.Join(t.TempDir(), "none", "ready.json"))
	if err != nil {
		t.Fatal(err)
	}
	var bad *config.Error
	if err := f.publish(addresses{}); !errors.As(err, &bad) || bad.Key != "ready-file" {
		t.Errorf("got %v", err)
	}
}

func TestListenNamesTheFlag(t *testing.T) {
	lis, err := listen(t.Context(), "listen", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := lis.Close(); err != nil {
			t.Error(err)
		}
	}()
	var bad *config.Error
	if _, err := listen(t.Context(), "admin-listen", lis.Addr().String()); !errors.As(err, &bad) ||
		bad.Key != "admin-listen" || bad.Value != lis.Addr().String() {
		t.Errorf("got %v", err)
	}
}

func TestReachable(t *testing.T) {
	for bind, want := range map[string]string{"127.0.0.1:0": "127.0.0.1:", ":0": "127.0.0.1:", "0.0.0.0:0": "127.0.0.1:"} {
		lis, err := net.Listen("tcp", bind)
		if err != nil {
			t.Fatal(err)
		}
		if got := reachable(lis); !strings.HasPrefix(got, want) {
			t.Errorf("%s is reached at %s", bind, got)
		}
		if err := lis.Close(); err != nil {
			t.Error(err)
		}
	}
}
