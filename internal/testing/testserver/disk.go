package testserver

import (
	"errors"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// leanDisk is a file system in memory on which the store cannot write zeros ahead of its log. The zeros only make a real
// disk faster, but vfs.MemFS appends them byte by byte, and a crashable one copies them at every sync. The tests of topicd
// and its store still have them.
type leanDisk struct{ *vfs.MemFS }

func (d leanDisk) Unwrap() vfs.FS { return d.MemFS }

func (d leanDisk) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := d.MemFS.Create(name, category)
	if err != nil || !strings.HasSuffix(name, ".log") {
		return f, err
	}
	return appendOnlyFile{f}, nil
}

type appendOnlyFile struct{ vfs.File }

func (appendOnlyFile) WriteAt([]byte, int64) (int, error) { return 0, errors.ErrUnsupported }
