package store

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Verify counts the contents, names a corrupt table of any age, and never creates a store.
func TestVerify(t *testing.T) {
	dir := filled(t)
	report, err := Verify(t.Context(), Options{Dir: dir})
	if err != nil || report.Topics != 1 || report.Partitions != 1 || report.Messages != 3200 {
		t.Fatalf("%+v, %v", report, err)
	}
	want := int64(0)
	for offset := range int64(3200) {
		want += int64(len(body(0, offset)))
	}
	if report.Bytes != want {
		t.Errorf("%d bytes, want %d", report.Bytes, want)
	}
	tables, err := filepath.Glob(filepath.Join(dir, "*.sst"))
	if err != nil || len(tables) == 0 {
		t.Fatalf("tables %v, %v", tables, err)
	}
	data, err := os.ReadFile(tables[0])
	if err != nil {
		t.Fatal(err)
	}
	data[len(data)/3] ^= 1
	if err := os.WriteFile(tables[0], data, 0o600); err != nil {
		t.Fatal(err)
	}
	var corrupt *corruptError
	if _, err := Verify(t.Context(), Options{Dir: dir}); !errors.As(err, &corrupt) || !strings.Contains(corrupt.File, filepath.Base(tables[0])) {
		t.Errorf("a damaged table: %v", err)
	}
	empty := t.TempDir()
	if _, err := Verify(t.Context(), Options{Dir: empty}); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("an empty directory: %v", err)
	}
	if names, err := os.ReadDir(empty); len(names) != 0 || err != nil {
		t.Errorf("it holds %v, %v now", names, err)
	}
}

// A partition with a missing message in the middle is corrupt, even if its last message exists.
func TestVerifyFindsHoles(t *testing.T) {
	dir := filled(t)
	s := mustOpen(t, Options{Dir: dir})
	if err := errors.Join(s.db.Delete(messageKey(7, 0, 1234), nil), s.Close()); err != nil {
		t.Fatal(err)
	}
	var corrupt *corruptError
	if _, err := Verify(t.Context(), Options{Dir: dir}); !errors.As(err, &corrupt) || !strings.Contains(err.Error(), "lacks the message at offset 1234") {
		t.Errorf("a missing message: %v", err)
	}
}
