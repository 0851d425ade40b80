package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
)

func TestRepeat(t *testing.T) {
	testsize.Long(t)
	const sample = "sqsgate/internal/tools/flaky/testdata/sample"

	cases := []struct {
		only    string
		wantErr error
		want    string
		wantLog string // of round 2
	}{
		{only: "Passes", want: "tests: 1, runs: 4, tests with failures: 0\n"},
		{only: "Misspelled", wantErr: errNoTests, want: "tests: 0, runs: 0"},
		{only: "Slow", wantErr: errNoTests, want: "tests: 0, runs: 0"},
		{
			only:    "Passes|Fails",
			wantErr: errFailures,
			want:    "tests: 2, runs: 8, tests with failures: 1\n" + sample + " TestFailsWithTwoThreads, failures: 1\n    round 2, GOMAXPROCS=2: ",
			wantLog: "there are two threads",
		},
		{only: "Exits", wantErr: errFailures, want: sample + " " + wholeProcess + ", failures: 4\n", wantLog: "-test.shuffle "},
	}

	for _, c := range cases {
		t.Run(c.only, func(t *testing.T) {
			o := options{rounds: 4, only: c.only, logs: t.TempDir(), patterns: []string{"./testdata/sample"}}
			var out strings.Builder

			err := repeat(t.Context(), o, &out)
			if !errors.Is(err, c.wantErr) || !strings.Contains(out.String(), c.want) {
				t.Fatalf("got %v and\n%s\nwant %v and\n%s", err, &out, c.wantErr, c.want)
			}
			if c.wantLog == "" {
				return
			}

			log, err := os.ReadFile(filepath.Join(o.logs, fileName(sample)+".2.log"))
			testcheck.Must(t, err)
			if !strings.Contains(string(log), c.wantLog) {
				t.Errorf("the log lacks %q:\n%s", c.wantLog, log)
			}
		})
	}
}
