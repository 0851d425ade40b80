package report

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/google/renameio/v2"
)

// Writable checks that a report can be written to path, so that a bad path fails
// before the run. An empty path passes.
func Writable(path string) error {
	if path == "" || special(path) {
		return nil
	}
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return fmt.Errorf("writing the report: %s is a directory", path)
	}

	f, err := renameio.NewPendingFile(path, renameio.WithTempDir(filepath.Dir(path)))
	if err != nil {
		return fmt.Errorf("writing the report: %w", err)
	}
	return f.Cleanup()
}

// WriteFile replaces the file atomically, so that readers never see a partial report.
func WriteFile(path string, data []byte) (err error) {
	if special(path) {
		err = os.WriteFile(path, data, 0o644)
	} else {
		err = renameio.WriteFile(path, data, 0o644, renameio.WithTempDir(filepath.Dir(path)))
	}
	if err != nil {
		return fmt.Errorf("writing the report: %w", err)
	}
	return nil
}

// special reports whether path is a device or a pipe, which cannot be replaced.
func special(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.Mode().IsRegular() && !info.IsDir()
}
