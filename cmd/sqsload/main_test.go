package main

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testenv"
)

func TestMain(m *testing.M) {
	testenv.Isolate()
	m.Run()
}

func TestUsage(t *testing.T) {
	for args, want := range map[string]string{
		"":    `expected one of "run", "scale", "scaling", "bench", "ramp", ...`,
		"run": "missing flags: --endpoint=URL",
		"run --endpoint=http://127.0.0.1:1 --scenario=hammer":                     "--scenario must be one of",
		"run --endpoint=http://127.0.0.1:1 --body=x":                              `"x" is not a size`,
		"compare --endpoint=a=http://127.0.0.1:1":                                 "want two in total, not 1",
		"compare --endpoint=a=http://127.0.0.1:1 --endpoint=http://127.0.0.1:2":   "want NAME=URL or NAME=BINARY",
		"compare --endpoint=a=http://127.0.0.1:1 --endpoint=a=http://127.0.0.1:2": "both sides are called",
		"compare --endpoint=a=http://127.0.0.1:1 --endpoint=b=ftp://x":            "want http://host:port",
		"bench": "missing flags: --server=BINARY",
		"bench --server=/bin/false --only=cycle,sned":                                        `unknown benchmark "sned"; want send, ydb, send-batch, cycle, cycle-batch, `,
		"bench --server=/bin/false --only=quota/x":                                           `no workload of quota begins with "x"; want redeliveries, `,
		"bench --server=/bin/false --only=send/x":                                            `unknown benchmark "send/x"`,
		"run --endpoint=http://127.0.0.1:1 --instance=3/2":                                   "want I/N",
		"run --endpoint=http://127.0.0.1:1 --body=2KiB..1KiB":                                "the minimum must come first",
		"soak --server=/bin/false --kill-every=1ms":                                          "want at least 2s",
		"run --endpoint=http://127.0.0.1:1 --p99=-1s":                                        "--p99: want at least 0s",
		"scale --endpoint=http://127.0.0.1:1 --fail-on-miss":                                 "with --target or --rate",
		"scaling --server=/bin/false --fail-on-miss --rate=1 --hold=8s":                      "more than the 10 s",
		"scaling --server=/bin/false --fail-on-miss":                                         "with --rate",
		"run --endpoint=http://127.0.0.1:1 --topic-share=50":                                 "want 0% to 100%",
		"run --endpoint=http://127.0.0.1:1 --body-file=" + os.DevNull:                        "has no messages",
		"run --endpoint=http://127.0.0.1:1 --message-file=" + os.DevNull:                     "has no messages",
		"scale --endpoint=http://127.0.0.1:1 --work-per-message=1s":                          "give the load with --target",
		"scale --endpoint=http://127.0.0.1:1 --work-per-message=-1s":                         "want 0 to 12h",
		"scale --endpoint=http://127.0.0.1:1 --work-per-message=1s --work=1s":                "give either",
		"scale --endpoint=http://127.0.0.1:1 --work-per-message=1s --rate=1 --scenario=send": "no steady receives",
		"scale --endpoint=http://127.0.0.1:1 --partitions=2,0":                               "want at least 1, not 0",
		"scale --endpoint=http://127.0.0.1:1 --target=5 --topic-writers=2":                   "with --topic-share",
		"compare --scenario=mixed":                                                           "does not use the Topic API",
		"soak --server=/bin/false --rate=0":                                                  "want above 0",
	} {
		var out, stderr bytes.Buffer
		if status := run(t.Context(), strings.Fields(args), &out, &stderr); status != exitUsage {
			t.Errorf("%q: status %d", args, status)
		}
		if !strings.Contains(stderr.String(), want) || out.Len() > 0 {
			t.Errorf("%q: %q, want %q", args, stderr.String(), want)
		}
	}
}

func TestHelpCommandPrintsTheHelp(t *testing.T) {
	for _, name := range []string{"", "run", "report"} {
		var got, want strings.Builder
		run(t.Context(), strings.Fields(name+" --help"), &want, &want)

		status := run(t.Context(), strings.Fields("help "+name), &got, &got)
		if status != exitOK || got.String() != want.String() {
			t.Errorf("sqsload help %s ended with status %d, and printed:\n%s", name, status, &got)
		}
	}
}

func TestErrorsEscapeControlCharacters(t *testing.T) {
	var out, stderr bytes.Buffer
	run(t.Context(), []string{"run", "--red\x1b[31m"}, &out, &stderr)
	if !strings.Contains(stderr.String(), `--red\x1b[31m`) {
		t.Errorf("got %q", stderr.String())
	}
}

func TestRejectsOtherMachines(t *testing.T) {
	var out, stderr bytes.Buffer
	status := run(t.Context(), []string{"run", "--endpoint=http://192.0.2.1:9324"}, &out, &stderr)
	if status != exitError || !strings.Contains(stderr.String(), "--allow-remote") {
		t.Errorf("status %d, %q", status, stderr.String())
	}
}

func TestBadLoads(t *testing.T) {
	endpoint := sendServer(t, false)
	for args, want := range map[string]string{
		"--body=10":                         "want 80 to",
		"--body=1M --scenario=send-batch":   "a batch of ten",
		"--connections=5000":                "want 1 to 4096",
		"--groups=5":                        "only a FIFO queue",
		"--visibility=1ms":                  "whole seconds",
		"--skew=2":                          "only a FIFO queue",
		"--fifo --skew=-1":                  "want 0 to 10",
		"--fifo --skew=NaN":                 "want 0 to 10",
		"--fail=1":                          "below 1",
		"--rate=-1":                         "negative",
		"--instance=1/2":                    "need the same --seed",
		"--scenario=mixed":                  "--topic",
		"--topic-share=1%":                  "needs the address of the Topic API",
		"--topic-share=0 --topic-writers=2": "either --topic-share or",
		"--topic-writers=2":                 "require scenario mixed",
		"--queues=2 --queue=q":              "cannot be combined with --queue",
		"--wait=1500ms":                     "whole seconds",
		"--work=2h":                         "want 0 to 1h",
		"--sign":                            "AWS_ACCESS_KEY_ID",
	} {
		var out, stderr bytes.Buffer
		status := run(t.Context(), append([]string{"run", "--endpoint=" + endpoint}, strings.Fields(args)...), &out, &stderr)
		if status == exitOK || !strings.Contains(stderr.String(), want) {
			t.Errorf("%q: status %d, %q", args, status, stderr.String())
		}
	}
}

func TestSizes(t *testing.T) {
	for text, want := range map[string]sizes{"1KiB": {1024, 1024}, "100B..64KiB": {100, 65536}} {
		var got sizes
		if err := got.UnmarshalText([]byte(text)); err != nil || got != want {
			t.Errorf("%q: %v, %v", text, got, err)
		}
	}
	for _, bad := range []string{"..", "1..", "2k..1k", "1..2..3"} {
		if err := new(sizes).UnmarshalText([]byte(bad)); err == nil {
			t.Errorf("%q is taken", bad)
		}
	}
}

func TestCommandsThatStartAServerCheckTheDataRoot(t *testing.T) {
	server := filepath.Join(t.TempDir(), "sqsgate")
	testcheck.Must(t, os.WriteFile(server, nil, 0o600))

	for _, args := range [][]string{
		{"bench", "--server", server, "--only=ydb"},
		{"scaling", "--server", server},
		{"soak", "--server", server},
		{"compare", "--server", "a=" + server, "--server", "b=" + server},
	} {
		var stderr bytes.Buffer
		status := run(t.Context(), append(args, "--data-root", os.DevNull), io.Discard, &stderr)
		if want := "name a writable directory with --data-root"; status != exitError || !strings.Contains(stderr.String(), want) {
			t.Errorf("%s: status %d and %q, want %q", args[0], status, &stderr, want)
		}
	}
}
