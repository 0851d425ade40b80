package store

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// checkpointDir holds the open Checkpoint. It is inside the data directory, so that hard links work.
	checkpointDir = "checkpoint.tmp"
	// incompleteFile marks a backup that is being written, or that was interrupted.
	incompleteFile = "BACKUP-INCOMPLETE"
	tarBlock       = 512
)

// Checkpoint is a consistent copy of the store, made of hard links. It keeps the space of data that the store
// deletes meanwhile.
type Checkpoint struct {
	s     *Store
	dir   string
	files []*tar.Header
}

// Checkpoint returns a copy that holds every batch acknowledged so far. Only one can be open at a time.
func (s *Store) Checkpoint(ctx context.Context) (_ *Checkpoint, err error) {
	if s.checkpointed.Swap(true) {
		return nil, errors.New("another backup is in progress")
	}
	fsys := s.opts.FS
	c := &Checkpoint{s: s, dir: fsys.PathJoin(s.opts.Dir, checkpointDir)}
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("creating a checkpoint: %w", err), c.Close())
		}
	}()
	// Tables always hold whole batches, in order. After the flush, the write-ahead logs are therefore not needed.
	if err := s.flush(ctx); err != nil {
		return nil, err
	}
	if err := s.db.Checkpoint(c.dir); err != nil {
		return nil, err
	}
	names, err := fsys.List(c.dir)
	if err != nil {
		return nil, err
	}
	slices.Sort(names) // oldest first, because the store deletes those first
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, ".log") }) {
		info, err := fsys.Stat(fsys.PathJoin(c.dir, name))
		if err != nil {
			return nil, err
		}
		c.files = append(c.files, &tar.Header{Name: name, Size: info.Size(), ModTime: info.ModTime(), Mode: 0o600, Format: tar.FormatGNU})
	}
	return c, nil
}

// Size returns the number of bytes that Archive writes.
func (c *Checkpoint) Size() int64 {
	blocks := int64(2) // the end of the archive
	for _, f := range c.files {
		blocks += 1 + (f.Size+tarBlock-1)/tarBlock
	}
	return blocks * tarBlock
}

// Archive writes the files as a tar archive, and releases each as soon as it is written. Call it only once.
func (c *Checkpoint) Archive(w io.Writer) error {
	fsys, archive := c.s.opts.FS, tar.NewWriter(w)
	for _, header := range c.files {
		path := fsys.PathJoin(c.dir, header.Name)
		f, err := fsys.Open(path, vfs.SequentialReadsOption)
		if err != nil {
			return err
		}
		if err = archive.WriteHeader(header); err == nil {
			_, err = io.Copy(archive, f)
		}
		if err := errors.Join(err, f.Close(), fsys.Remove(path)); err != nil {
			return err
		}
	}
	return archive.Close()
}

// Close removes the checkpoint.
func (c *Checkpoint) Close() error {
	defer c.s.checkpointed.Store(false)
	return c.s.opts.FS.RemoveAll(c.dir)
}

// ReceiveBackup writes the archive of a Checkpoint to o.Dir, which must be empty or missing, and verifies it.
// Until both have succeeded, the directory holds a marker for which Open and Verify reject it.
func ReceiveBackup(ctx context.Context, o Options, archive io.Reader) (Report, error) {
	o = o.withDefaults()
	if err := o.FS.MkdirAll(o.Dir, 0o700); err != nil {
		return Report{}, err
	}
	names, err := o.FS.List(o.Dir)
	if err != nil {
		return Report{}, err
	}
	if slices.ContainsFunc(names, func(name string) bool { return name != "lost+found" }) {
		return Report{}, fmt.Errorf("%s is not empty", o.Dir)
	}
	marker := o.FS.PathJoin(o.Dir, incompleteFile)
	if err := errors.Join(writeFile(o.FS, marker, strings.NewReader("")), syncDir(o.FS, o.Dir)); err != nil {
		return Report{}, err
	}
	files := tar.NewReader(archive)
	for header, err := files.Next(); !errors.Is(err, io.EOF); header, err = files.Next() {
		if err == nil && (header.Typeflag != tar.TypeReg || header.Name != o.FS.PathBase(header.Name)) {
			err = fmt.Errorf("unexpected entry %q", header.Name)
		}
		if err == nil {
			err = writeFile(o.FS, o.FS.PathJoin(o.Dir, header.Name), files)
		}
		if err != nil {
			return Report{}, fmt.Errorf("the backup in %s is incomplete: %w", o.Dir, err)
		}
	}
	o.receiving = true
	report, err := Verify(ctx, o)
	if err == nil {
		err = syncDir(o.FS, o.Dir)
	}
	if err != nil {
		return Report{}, fmt.Errorf("the backup in %s is incomplete: %w", o.Dir, err)
	}
	return report, errors.Join(o.FS.Remove(marker), syncDir(o.FS, o.Dir))
}

func writeFile(fsys vfs.FS, path string, content io.Reader) error {
	f, err := fsys.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, content)
	return errors.Join(err, f.Sync(), f.Close())
}

func syncDir(fsys vfs.FS, path string) error {
	dir, err := fsys.OpenDir(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
