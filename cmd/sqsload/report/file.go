package report

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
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
	f, err := temporary(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Close(), os.Remove(f.Name()))
}

// WriteFile replaces the file atomically, so that readers never see a partial report.
func WriteFile(path string, data []byte) error {
	if special(path) {
		if err := os.WriteFile(path, data, 0o644); err != nil {
			return fmt.Errorf("writing the report: %w", err)
		}
		return nil
	}
	f, err := temporary(path)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err = errors.Join(err, f.Chmod(0o644), f.Close()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return fmt.Errorf("writing the report: %w", errors.Join(err, os.Remove(f.Name())))
	}
	return nil
}

// special reports whether path is a device or a pipe, which cannot be replaced.
func special(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.Mode().IsRegular() && !info.IsDir()
}

func temporary(path string) (*os.File, error) {
	f, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+"-")
	if err != nil {
		return nil, fmt.Errorf("writing the report: %w", err)
	}
	return f, nil
}
