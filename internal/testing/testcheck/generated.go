package testcheck

import (
	"os"
	"testing"
)

// Generated fails the test unless the file at path has the given content. With update, it writes the file instead.
func Generated(t testing.TB, path, content string, update bool) {
	t.Helper()
	if update {
		Must(t, os.WriteFile(path, []byte(content), 0o644))
	}
	got, err := os.ReadFile(path)
	Must(t, err)
	if string(got) != content {
		t.Errorf("%s is stale: run make gen", path)
	}
}
