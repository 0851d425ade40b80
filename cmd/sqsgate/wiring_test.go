package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"
	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/config"
	"sqsgate/config/ydbsettings"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

// wiring says which fields of the assembled components a setting decides. The tests of each component cover what
// those fields do.
type wiring struct {
	flags string // under test; wiringVariables expands the variables
	key   string // the setting under test, if only a file can set it
	want  fields

	// The flags of base are always given. Those of otherwise replace the flags under test, for comparison.
	base, otherwise string
	// build returns the value at which the paths begin. The default is assembled.
	build func(*testing.T, config.Config) any
}

// fields has values by the paths that fieldAt takes.
type fields map[string]any

// Each row runs alone, so that no other setting can stand in for it. Each of its fields must have another value
// without the row's flags, so that no default can either.
func TestEachSettingReachesItsComponents(t *testing.T) {
	t.Parallel()
	expand := wiringVariables(t)
	shared := map[string]any{} // the values for comparison, by their flags

	for _, row := range wirings() {
		build := row.build
		if build == nil {
			build = assembled
		}

		otherFlags := expand(row.base + " " + row.otherwise)
		key := fmt.Sprintf("%p %s", build, otherFlags)
		if shared[key] == nil {
			shared[key] = build(t, resolveFlags(t, otherFlags))
		}

		t.Run(strings.Join(row.settings(), ","), func(t *testing.T) {
			with := build(t, resolveFlags(t, expand(row.base+" "+row.flags)))
			for path, value := range row.want {
				want := expand(fmt.Sprint(value))
				if got := fieldAt(t, with, path); got != want {
					t.Errorf("with %s, %s is %s, want %s", row.flags, path, got, want)
				}
				if fieldAt(t, shared[key], path) == want {
					t.Errorf("%s is %s even without %s", path, want, row.flags)
				}
			}
		})
	}
}

func TestEachSettingHasAWiringOrAReason(t *testing.T) {
	t.Parallel()
	wired := map[string]bool{}
	for _, row := range wirings() {
		if len(row.want) == 0 {
			t.Errorf("the row for %s names no field", row.flags)
		}
		for _, name := range row.settings() {
			wired[name] = true
		}
	}

	reasons := settingsWithoutWiring()
	new(config.Config).Adopt(config.Config{}, func(name string) bool {
		if wired[name] == (reasons[name] != "") {
			t.Errorf("the setting %s needs either a row in wirings or a reason in settingsWithoutWiring", name)
		}
		delete(reasons, name)
		return false
	})

	for name := range reasons {
		t.Errorf("settingsWithoutWiring names %s, which is no setting", name)
	}
}

func TestEachPortListensOnItsOwnAddress(t *testing.T) {
	t.Parallel()
	occupied, err := net.Listen("tcp", "127.0.0.1:0")
	testcheck.Must(t, err)
	defer func() { testcheck.Must(t, occupied.Close()) }()
	address := occupied.Addr().String()

	for name, base := range map[string]string{"listen": "", "admin-listen": "", "topic-listen": "", "peer-listen": "--ydb=grpc://" + address + "/local"} {
		p := newProcessForWiring(t, resolveFlags(t, base+" --"+name+"="+address))
		err := p.listen(t.Context())
		if bad, ok := errors.AsType[*config.Error](err); !ok || bad.Key != name {
			t.Errorf("with --%s on an occupied address, got %v", name, err)
		}
	}
}

func TestDrainLastsForTheStopDelay(t *testing.T) {
	t.Parallel()
	withFlags(t, []string{"--stop-delay=3s"}, func(t *testing.T, g *embeddedGateway) {
		start := time.Now()
		g.process.drain()
		if took := time.Since(start); took != 3*time.Second {
			t.Errorf("draining took %v", took)
		}
	})
}

// forReview returns the options with which the queues of a configuration file are checked.
func forReview(_ *testing.T, cfg config.Config) any { return reviewOptions(cfg) }

// settings returns the names of the settings under test.
func (w wiring) settings() (names []string) {
	for flag := range strings.FieldsSeq(cmp.Or(w.key, w.flags)) {
		name, _, _ := strings.Cut(strings.TrimPrefix(flag, "--"), "=")
		names = append(names, name)
	}
	return names
}

// wiringVariables creates the files and servers that the rows name. It returns a function that expands their variables.
func wiringVariables(t *testing.T) func(string) string {
	t.Helper()
	dir := t.TempDir()
	for name, content := range wiringFiles() {
		writeFile(t, filepath.Join(dir, name), content)
	}

	tls := newTLSFiles(t)
	cluster, _ := startCluster(t, topicd.Options{})
	web := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(web.Close)

	values := map[string]string{"DIR": dir, "CERT": tls.cert, "KEY": tls.key, "CA": tls.ca, "YDB": cluster, "WEB": web.Listener.Addr().String()}
	return func(text string) string {
		return os.Expand(text, func(name string) string { return values[name] })
	}
}

// resolveFlags returns the configuration of serve on free ports. The store is in memory unless the flags name another.
func resolveFlags(t *testing.T, flags string) config.Config {
	t.Helper()
	args := []string{"--listen=127.0.0.1:0", "--admin-listen=127.0.0.1:0", "--topic-listen=127.0.0.1:0"}
	if !strings.Contains(flags, "--ydb=") && !strings.Contains(flags, "--data-dir=") {
		args = append(args, "--in-memory")
	}
	for _, flag := range strings.Split(" "+flags, " --")[1:] { // A path may contain spaces.
		args = append(args, "--"+strings.TrimSpace(flag))
	}

	// A parser of all commands would take most of the test's time.
	var line struct{ config.Config }
	files := config.NewResolver(nil)
	parser, err := kong.New(&line, append(config.Forms(), kong.WithBeforeResolve(files.Load), kong.Resolvers(files))...)
	testcheck.Must(t, err)
	_, err = parser.Parse(args)
	testcheck.Must(t, err)

	cfg, err := line.Resolved()
	testcheck.Must(t, err)
	return cfg
}

func newProcessForWiring(t *testing.T, cfg config.Config) *gatewayProcess {
	t.Helper()
	p := &gatewayProcess{cfg: cfg, log: slog.New(slog.DiscardHandler), reg: prometheus.NewRegistry(), failed: make(chan error, 6)}
	t.Cleanup(func() { testcheck.Must(t, p.stop()) })
	return p
}

// assembled returns a process that has all of its components, but does not serve.
func assembled(t *testing.T, cfg config.Config) any {
	t.Helper()
	p := newProcessForWiring(t, cfg)
	for _, step := range []func(context.Context) error{p.loadSecurity, p.listen, p.connect, p.startTracing, p.assemble} {
		testcheck.Must(t, step(t.Context()))
	}
	return p
}

// undialed returns the options that dial would use. It serves the credentials with which a connection could contact a
// cloud's services, and those that need TLS. The other rows show that the connection gets these options.
func undialed(_ *testing.T, cfg config.Config) any { return ydbsettings.Options(cfg, nil) }

// supervised describes the logger that a server gets.
func supervised(t *testing.T, cfg config.Config) any {
	t.Helper()
	var logger struct {
		debug   bool
		handler string
	}

	p := &process{stderr: io.Discard, unknownVariables: noVariables}
	testcheck.Must(t, p.supervise(t.Context(), cfg, nil, func(ctx context.Context, log *slog.Logger, _ <-chan config.Config) error {
		logger.debug = log.Enabled(ctx, slog.LevelDebug)
		logger.handler = fmt.Sprintf("%T", log.Handler())
		return nil
	}))
	return logger
}
