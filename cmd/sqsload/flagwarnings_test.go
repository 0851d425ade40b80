package main

import (
	"io"
	"strings"
	"testing"
)

func TestFlagWarnings(t *testing.T) {
	for line, want := range map[string]string{
		"run --fail 0.1 --work 1s":                                       "",
		"run --scenario send":                                            "",
		"run --scenario send --fail 0.1":                                 "--fail has no effect",
		"ramp --scenario send-batch --work 1s":                           "--work has no effect",
		"run --topic-codecs nonsense":                                    "--topic-codecs has no effect",
		"run --scenario mixed --messages 200":                            "--messages counts",
		"run --scenario mixed --topic-codecs raw,gzip,zstd":              "",
		"run --scenario mixed --topic-codecs raw,zstd --topic-writers 1": "no writer is left for zstd",
		"ramp --topic-share 1 --topic-codecs zstd":                       "",
		"scale --scenario mixed --target 5":                              "almost all messages through SQS",
		"scale --rate 5":                                                 "",
		"scale --rate 5 --p99 200ms":                                     "--p99 has no effect",
		"scale --target 5 --p99 1s":                                      "",
	} {
		// The malformed endpoint ends the command before it connects.
		var out strings.Builder
		run(t.Context(), append(strings.Fields(line), "--endpoint=://"), io.Discard, &out)

		warned := strings.HasPrefix(out.String(), "warning: ")
		if warned != (want != "") || !strings.Contains(out.String(), want) {
			t.Errorf("%s: want %q, got %s", line, want, &out)
		}
	}
}
