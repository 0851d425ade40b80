package main

import (
	"io"
	"path/filepath"
	"strings"
	"testing"

	"sqsgate/cmd/sqsload/report"
)

func TestMergeFailsIfARunWasAborted(t *testing.T) {
	for cut, want := range map[string]int{"": exitOK, "interrupted": exitError} {
		args := []string{"merge"}
		for _, r := range []*report.Run{{Queue: "a"}, {Queue: "b", Cut: cut}} {
			r.Kind, r.Version = report.Kind, report.Version
			file := filepath.Join(t.TempDir(), "report.json")
			if err := report.Write(file, r); err != nil {
				t.Fatal(err)
			}
			args = append(args, file)
		}

		var out strings.Builder
		if status := run(t.Context(), args, io.Discard, &out); status != want || !strings.Contains(out.String(), cut) {
			t.Errorf("exit status %d, want %d: %s", status, want, &out)
		}
	}
}
