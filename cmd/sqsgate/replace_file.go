package main

import (
	"errors"
	"os"
	"path/filepath"
)

// replaceFile renames a new file over path, so that readers never see partial content. The file has
// mode 0600; finish may change that, or sync it, before it is closed.
func replaceFile(path string, content []byte, finish func(tmp *os.File) error) (err error) {
	tmp, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			_ = os.Remove(tmp.Name()) // the first error is the cause
		}
	}()
	_, err = tmp.Write(content)
	if err := errors.Join(err, finish(tmp), tmp.Close()); err != nil {
		return err
	}
	return os.Rename(tmp.Name(), path)
}
