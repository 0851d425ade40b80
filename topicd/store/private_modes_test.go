package store

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"sqsgate/internal/testing/testcheck"
)

func modeOf(t *testing.T, path ...string) fs.FileMode {
	t.Helper()
	info, err := os.Stat(filepath.Join(path...))
	testcheck.Must(t, err)
	return info.Mode() &^ fs.ModeDir
}

// fill writes more messages to the store in dir, and returns a backup of it.
func fill(t *testing.T, dir string, topic uint64) []byte {
	t.Helper()
	s := mustOpen(t, Options{Dir: dir})
	written := &model{p: &testPartition{topic: topic}}
	testcheck.Must(t, written.put(0, 20).run(t.Context(), s))
	archive := archiveOf(t, s, func() {})
	testcheck.Must(t, s.Close())
	return archive
}

// The test is not parallel, because it changes the umask.
func TestExistingDirectoryBecomesPrivate(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o022))
	archive := fill(t, t.TempDir(), 1)

	for name, c := range map[string]struct {
		before, after fs.FileMode
		otherFile     string
		fileMode      fs.FileMode
	}{
		"made by mkdir":        {before: 0o755, after: 0o700, fileMode: 0o644},
		"searchable":           {before: 0o711, after: 0o700, fileMode: 0o644},
		"new file system":      {before: 0o755, after: 0o700, otherFile: lostAndFound, fileMode: 0o644},
		"granted to a group":   {before: 0o750, after: 0o750, fileMode: 0o644},
		"volume with fsGroup":  {before: fs.ModeSetgid | 0o775, after: fs.ModeSetgid | 0o770, fileMode: 0o644},
		"shared like /tmp":     {before: fs.ModeSticky | 0o777, after: fs.ModeSticky | 0o777, fileMode: 0o600},
		"shared with a group":  {before: fs.ModeSticky | fs.ModeSetgid | 0o777, after: fs.ModeSticky | fs.ModeSetgid | 0o777, fileMode: 0o640},
		"used for other files": {before: 0o755, after: 0o755, otherFile: "notes.txt", fileMode: 0o600},
	} {
		for _, use := range []string{"new store", "old store", "backup"} {
			if use == "backup" && c.otherFile == "notes.txt" {
				continue // A backup needs an empty directory.
			}

			syscall.Umask(0o022)
			dir := t.TempDir()
			if use == "old store" {
				testcheck.Must(t, os.Chmod(dir, 0o700))
				fill(t, dir, 1)
			}
			if c.otherFile != "" {
				testcheck.Must(t, os.WriteFile(filepath.Join(dir, c.otherFile), nil, 0o644))
			}
			testcheck.Must(t, os.Chmod(dir, c.before))

			if use == "backup" {
				_, err := ReceiveBackup(t.Context(), Options{Dir: dir}, opener(archive))
				testcheck.Must(t, err)
			} else {
				fill(t, dir, 2)
			}

			if got := modeOf(t, dir); got != c.after {
				t.Errorf("%s, %s: the directory has the mode %v, want %v", name, use, got, c.after)
			}
			entries, err := os.ReadDir(dir)
			testcheck.Must(t, err)
			for _, entry := range entries {
				want := c.fileMode
				if entry.Name() == c.otherFile {
					want = 0o644
				}
				if got := modeOf(t, dir, entry.Name()); got != want {
					t.Errorf("%s, %s: %s has the mode %v, want %v", name, use, entry.Name(), got, want)
				}
			}
		}
	}
}
