package ydb

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"sqsgate/internal/retry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb/cloud"
)

func dial(t *testing.T, o Options) *Conn {
	t.Helper()
	o.ProbeInterval = cmp.Or(o.ProbeInterval, 50*time.Millisecond)
	o.Cloud = cloud.Logins{}
	o.MaxBackoff = 200 * time.Millisecond
	o.ConnectTimeout = 2 * time.Second
	c, err := Dial(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return c
}

func drop(ctx context.Context, c *Conn) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	_, err := c.Topics().DropTopic(ctx, &Ydb_Topic.DropTopicRequest{Path: "q"})
	return err
}

// A cluster may be down at the start, come up, go away and return.
// The cluster has a new port after each start, because another process may take a port that is free for a moment.
func TestDialFollowsTheCluster(t *testing.T) {
	const addr = "127.0.0.1:1"
	s := &server{}

	var listening atomic.Pointer[string]
	start := func() (stop func()) {
		at, stopServer := s.start(t, "127.0.0.1:0")
		listening.Store(&at)
		return func() {
			listening.Store(nil)
			stopServer()
		}
	}
	redirect := func(ctx context.Context, to string) (net.Conn, error) {
		at := listening.Load()
		if at == nil {
			return nil, fmt.Errorf("dial tcp %s: %w", to, syscall.ECONNREFUSED)
		}
		return new(net.Dialer).DialContext(ctx, "tcp", *at)
	}

	c := dial(t, Options{DSN: "grpc://" + addr + "/local", Dial: redirect})
	if err := c.Ready(); err == nil || !strings.Contains(err.Error(), addr) {
		t.Errorf("ready without a cluster: %v", err)
	}
	if err := drop(t.Context(), c); status.Code(err) != codes.Unavailable {
		t.Errorf("call without a cluster: %v", err)
	}

	stop := start()
	testcheck.EventuallySucceeds(t, 10*time.Second, "cluster came up", c.Ready)
	if err := drop(t.Context(), c); err != nil {
		t.Errorf("call: %v", err)
	}
	if got := s.header.Load().Get("x-ydb-database"); len(got) != 1 || got[0] != "/local" {
		t.Errorf("database header %q", got)
	}

	stop()
	testcheck.EventuallySucceeds(t, 10*time.Second, "cluster went away", func() error {
		if c.Ready() == nil {
			return errors.New("still ready")
		}
		return nil
	})
	if err := drop(t.Context(), c); status.Code(err) != codes.Unavailable {
		t.Errorf("call after the cluster went away: %v", err)
	}

	stop = start()
	defer stop()
	testcheck.EventuallySucceeds(t, 10*time.Second, "cluster came back", c.Ready)
	testcheck.EventuallySucceeds(t, 10*time.Second, "calls pass again", func() error { return drop(t.Context(), c) })
}

func TestDialToken(t *testing.T) {
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte("from-file\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		options Options
		want    string
	}{
		"anonymous":  {Options{}, ""},
		"token":      {Options{Token: "given"}, "given"},
		"token file": {Options{TokenFile: file}, "from-file"},
	} {
		t.Run(name, func(t *testing.T) {
			s := &server{}
			addr, stop := s.start(t, "127.0.0.1:0")
			defer stop()
			test.options.DSN = "grpc://" + addr + "/local"
			c := dial(t, test.options)
			testcheck.EventuallySucceeds(t, 10*time.Second, "ready", c.Ready)
			if err := drop(t.Context(), c); err != nil {
				t.Fatal(err)
			}
			if got := strings.Join(s.header.Load().Get("x-ydb-auth-ticket"), ","); got != test.want {
				t.Errorf("ticket %q, want %q", got, test.want)
			}
		})
	}
}

func TestDialRejectsInvalidOptions(t *testing.T) {
	dir := t.TempDir()
	notPEM := filepath.Join(dir, "ca.pem")
	if err := os.WriteFile(notPEM, []byte("hello"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		options Options
		want    string
	}{
		"scheme":         {Options{DSN: "http://h:1/local"}, "http"},
		"no database":    {Options{DSN: "grpc://h:1"}, "path"},
		"no port":        {Options{DSN: "grpc://h/local"}, "host"},
		"password":       {Options{DSN: "grpc://u:secret@h:1/local"}, "their own options"},
		"two identities": {Options{DSN: "grpc://h:1/local", User: "u", Token: "t"}, "both"},
		"plain with CA":  {Options{DSN: "grpc://h:1/local", CAFile: notPEM}, "not encrypted"},
		"CA not PEM":     {Options{DSN: "grpcs://h:1/local", CAFile: notPEM}, "no PEM"},
		"CA missing":     {Options{DSN: "grpcs://h:1/local", CAFile: filepath.Join(dir, "none")}, "none"},
		"token missing":  {Options{DSN: "grpc://h:1/local", TokenFile: filepath.Join(dir, "none")}, "none"},
	} {
		t.Run(name, func(t *testing.T) {
			c, err := Dial(t.Context(), test.options)
			if err == nil {
				_ = c.Close(t.Context()) // only so that nothing is left running
				t.Fatal("was taken")
			}
			if !strings.Contains(err.Error(), test.want) || strings.Contains(err.Error(), "secret") {
				t.Errorf("error %q, want one with %q and no password", err, test.want)
			}
		})
	}
}

// A connection error is logged once, with the cluster's own text, however often it is retried.
func TestDialSaysWhyOnce(t *testing.T) {
	t.Parallel()
	t.Run("database that is not there", func(t *testing.T) {
		s, log := &server{}, new(testcheck.Log)
		addr, stop := s.start(t, "127.0.0.1:0")
		defer stop()
		c := dial(t, Options{DSN: "grpc://" + addr + "/nodb", Logger: slog.New(slog.NewTextHandler(log, nil))})
		testcheck.EventuallySucceeds(t, 10*time.Second, "the answer is known", func() error {
			if err := c.Ready(); !strings.Contains(err.Error(), "database is not there") {
				return err
			}
			return nil
		})
		retry.Wait(t.Context(), 500*time.Millisecond, nil) // leaves time for retries
		text := log.String()
		if strings.Count(text, "\n") != 1 || !strings.Contains(text, "/nodb error=\"ydb: NOT_FOUND: database is not there\"") {
			t.Errorf("log:\n%s", text)
		}
		if err := drop(t.Context(), c); status.Code(err) != codes.Unavailable || strings.Contains(err.Error(), " at `") {
			t.Errorf("a call: %v", err)
		}
	})
	t.Run("token that ends", func(t *testing.T) {
		s, log := &server{}, new(testcheck.Log)
		addr, stop := s.start(t, "127.0.0.1:0")
		defer stop()
		c := dial(t, Options{DSN: "grpc://" + addr + "/local", Token: "t", Logger: slog.New(slog.NewTextHandler(log, nil))})
		testcheck.EventuallySucceeds(t, 10*time.Second, "ready", c.Ready)
		s.rejected.Store(true)
		testcheck.EventuallySucceeds(t, 10*time.Second, "the refusal is known", func() error {
			if err := c.Ready(); err == nil || !strings.Contains(err.Error(), "token has expired") {
				return fmt.Errorf("ready says %w", cmp.Or(err, errors.New("yes")))
			}
			return nil
		})
		s.rejected.Store(false)
		testcheck.EventuallySucceeds(t, 10*time.Second, "ready again", c.Ready)
		if text := log.String(); strings.Count(text, "token has expired") != 1 || strings.Contains(text, " at `") {
			t.Errorf("log:\n%s", text)
		}
	})
}
