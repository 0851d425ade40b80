package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sqsgate/cmd/sqsload/report"
)

func TestReportCommand(t *testing.T) {
	dir := t.TempDir()
	a, foreign, html := filepath.Join(dir, "a.json"), filepath.Join(dir, "foreign.json"), filepath.Join(dir, "r.html")
	if err := report.Write(a, report.Run{Kind: report.Kind, Version: report.Version, Scenario: "life"}); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(foreign, []byte(`{"name":"x"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		args   []string
		status int
		want   string
	}{
		{[]string{a}, exitOK, ""},
		{[]string{a, a}, exitOK, ""},
		{[]string{a, a, a}, exitUsage, "one report or two"},
		{[]string{}, exitUsage, "expected"},
		{[]string{a, foreign}, exitError, foreign},
		{[]string{filepath.Join(dir, "none")}, exitError, "none"},
	} {
		var out, stderr bytes.Buffer
		status := run(t.Context(), append([]string{"report", "--html", html}, tc.args...), &out, &stderr)
		if status != tc.status || !strings.Contains(stderr.String(), tc.want) || strings.Count(stderr.String(), "\n") > 1 {
			t.Errorf("%v: status %d, %q", tc.args, status, stderr.String())
		}
	}
	if data, err := os.ReadFile(html); err != nil || !bytes.HasPrefix(data, []byte("<!doctype html>")) {
		t.Errorf("%.40q, %v", data, err)
	}
}
