package store

import (
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// createDir durably creates a directory and its missing parents. The name of a directory is stored in its parent,
// so syncing its files does not suffice.
func createDir(fsys vfs.FS, dir string) error {
	var parents []string
	for path := filepath.Clean(dir); path != fsys.PathDir(path); path = fsys.PathDir(path) {
		if _, err := fsys.Stat(path); !errors.Is(err, fs.ErrNotExist) {
			break // MkdirAll reports any other error.
		}
		parents = append(parents, fsys.PathDir(path))
	}

	if err := fsys.MkdirAll(dir, 0o700); err != nil {
		return err
	}

	for _, parent := range parents {
		// A directory that allows only writes cannot be opened for a sync.
		if err := syncDir(fsys, parent); err != nil && !errors.Is(err, fs.ErrPermission) {
			return err
		}
	}
	return nil
}
