package main

import (
	"context"
	"encoding/json"
	"log/slog"
	"net"
	"testing"
	"time"

	"sqsgate/config"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testport"
	"sqsgate/internal/testing/testsize"
)

// serverFunc is runServe or runTopicd.
type serverFunc func(context.Context, config.Config, *slog.Logger, <-chan config.Config) error

var serverCommands = map[string]serverFunc{"serve": runServe, "topicd": runTopicd}

// runUntilCleanup runs a server until the test ends, and returns its log.
func runUntilCleanup(t *testing.T, server serverFunc, cfg config.Config) *testcheck.Log {
	t.Helper()
	log := new(testcheck.Log)
	done := make(chan error, 1)
	go func() { done <- server(t.Context(), cfg, slog.New(slog.NewTextHandler(log, nil)), nil) }()
	t.Cleanup(func() { testcheck.Must(t, <-done) })
	return log
}

// notifySocket stands for systemd. Its path is relative, because that of a temporary directory can be too long for a socket.
type notifySocket struct{ net.PacketConn }

func newNotifySocket(t *testing.T) notifySocket {
	t.Helper()
	t.Chdir(t.TempDir())
	t.Setenv("NOTIFY_SOCKET", "notify")

	conn, err := net.ListenPacket("unixgram", "notify")
	testcheck.Must(t, err)
	t.Cleanup(func() { testcheck.Must(t, conn.Close()) })
	return notifySocket{conn}
}

// want checks the next notification.
func (s notifySocket) want(t *testing.T, want string) {
	t.Helper()
	testcheck.Must(t, s.SetReadDeadline(time.Now().Add(time.Minute)))
	buffer := make([]byte, 100)
	n, _, err := s.ReadFrom(buffer)

	if got := string(buffer[:n]); err != nil || got != want {
		t.Fatalf("got the notification %q (%v), want %q", got, err, want)
	}
}

func TestServersNotifySystemdOnceTheyListen(t *testing.T) {
	for name, server := range serverCommands {
		t.Run(name, func(t *testing.T) {
			systemd := newNotifySocket(t)
			runUntilCleanup(t, server, served(t, "--in-memory", "--ready-file", "ready.json"))
			systemd.want(t, "READY=1")

			var listening addresses
			testcheck.Must(t, json.Unmarshal([]byte(readFile(t, "ready.json")), &listening))
			conn, err := net.Dial("tcp", listening.Topic)
			testcheck.Must(t, err)
			testcheck.Must(t, conn.Close())
		})
	}
}

// Writing the ready file is the last step of a start that can fail.
func TestFailedStartDoesNotNotifySystemd(t *testing.T) {
	for name, server := range serverCommands {
		t.Run(name, func(t *testing.T) {
			systemd := newNotifySocket(t)
			cfg := served(t, "--in-memory", "--ready-file", "missing/ready.json")
			if err := server(t.Context(), cfg, slog.New(slog.DiscardHandler), nil); err == nil {
				t.Fatal("the server has started without its ready file")
			}

			// A notification from the server would arrive before this one.
			_, err := systemd.WriteTo([]byte("marker"), systemd.LocalAddr())
			testcheck.Must(t, err)
			systemd.want(t, "marker")
		})
	}
}

func TestOnlyAFailedNotificationIsLogged(t *testing.T) {
	for name, server := range serverCommands {
		for socket, wantWarning := range map[string]bool{"": false, "missing": true} {
			t.Run(name+" with NOTIFY_SOCKET="+socket, func(t *testing.T) {
				t.Setenv("NOTIFY_SOCKET", socket)
				log := runUntilCleanup(t, server, served(t, "--in-memory"))
				testcheck.Eventually(t, time.Minute, "the start", func() bool { return log.Has("msg=ready") })

				if got := log.Has(`level=WARN msg="cannot notify systemd`); got != wantWarning {
					t.Errorf("a warning is logged: %v, want %v; the log:\n%s", got, wantWarning, log)
				}
			})
		}
	}
}

func TestUnreachableClusterDoesNotBlockTheBoot(t *testing.T) {
	testsize.Slow(t)
	systemd := newNotifySocket(t)

	dsn := "grpc://" + testport.Reserve(t) + "/local"
	line, err := parseAgain([]string{"serve", "--ydb", dsn, "--listen=127.0.0.1:0", "--admin-listen=127.0.0.1:0", "--stop-delay=0s"}, nil)
	testcheck.Must(t, err)
	cfg, err := line.Serve.Resolved()
	testcheck.Must(t, err)

	runUntilCleanup(t, runServe, cfg)
	systemd.want(t, "READY=1")
}
