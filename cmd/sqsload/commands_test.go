package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"

	"sqsgate/cmd/sqsload/report"
	"sqsgate/internal/testing/testcheck"
)

func parseLine(t *testing.T, args ...string) (*commandLine, *kong.Context) {
	t.Helper()
	c := &commandLine{}
	line, err := kong.Must(c).Parse(args)
	testcheck.Must(t, err)
	return c, line
}

func TestCheckCommandRepeatsTheLoad(t *testing.T) {
	file := filepath.Join(t.TempDir(), "Ann's $HOME events.jsonl")
	testcheck.Must(t, os.WriteFile(file, []byte("{}\n"), 0o600))

	given, line := parseLine(t, append(strings.Fields(`scale --endpoint 127.0.0.1:1 --scenario cycle-batch --fifo --skew 0.8
		--body 100..2k --write-speed 2MiB --work 20ms --topic grpc://127.0.0.1:2/?database=/local --ydb-token secret --topic-share 25%
		--topic-codecs zstd --topic-codecs raw --target 3000 --partitions 2,3 --p99 1s --report r.json --body-file`), file)...)
	scale := &given.Scale
	command := scale.checkCommand("sqsload", line, &report.Run{Rate: 300, Partitions: 3})

	words, err := exec.CommandContext(t.Context(), "sh", "-c", `sqsload() { printf '%s\n' "$@"; }; `+command).Output()
	testcheck.Must(t, err)
	pasted, _ := parseLine(t, strings.Split(strings.TrimSpace(string(words)), "\n")...)

	want := runCommand{
		endpointFlag: scale.endpointFlag, loadFlags: scale.loadFlags, topicFlags: scale.topicFlags, mixedFlags: scale.mixedFlags,
		Partitions: 3, Most: 12, P99: time.Second, FailOnMiss: true,
	}
	want.Rate = 300
	want.Duration = time.Minute
	want.Report = ""
	want.Token = ""
	if !reflect.DeepEqual(pasted.Run, want) {
		t.Errorf("%s\ngot  %+v\nwant %+v", command, pasted.Run, want)
	}

	if hints := scale.checkHints(line); len(hints) != 1 || !strings.Contains(hints[0], "--ydb-token") {
		t.Errorf("the hints are %q", hints)
	}
}
