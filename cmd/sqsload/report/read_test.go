package report

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sqsgate/cmd/sqsload/internal/ledger"
)

func TestRead(t *testing.T) {
	dir := t.TempDir()
	good := filepath.Join(dir, "good.json")
	r := cycles(100, ledger.Result{Sent: 7})
	r.Kind, r.Version = Kind, Version
	if err := Write(good, r); err != nil {
		t.Fatal(err)
	}
	if back, err := Read(good); err != nil || back.Ledger.Sent != 7 {
		t.Errorf("%+v, %v", back, err)
	}
	for text, want := range map[string]string{
		"":                                    "invalid JSON",
		"<html>":                              "invalid JSON at byte 1",
		`{"kind":`:                            "invalid JSON",
		`[]`:                                  "not a report of `sqsload run`",
		`null`:                                "not a report of `sqsload run`",
		`{"kind":5}`:                          "not a report of `sqsload run`",
		`{"scenario":"life"}`:                 "not a report of `sqsload run`",
		`{"kind":"sqsload run"}`:              "version 0",
		`{"kind":"sqsload run","version":99}`: "version 99, this program reads up to 1",
		`{"kind":"sqsload run","version":1,"ledger":"x"}`:     "invalid field in the report",
		`{"kind":"sqsload run","version":1,"scenario":1e999}`: "invalid field in the report",
	} {
		file := filepath.Join(dir, "bad.json")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := Read(file); err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), file) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
	for _, path := range []string{filepath.Join(dir, "none"), dir} {
		if _, err := Read(path); err == nil || !strings.Contains(err.Error(), path) {
			t.Errorf("%s: %v", path, err)
		}
	}
}
