package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/sstable/colblk"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// blobFooterBytes is the size of the footer of a blob file. FORMAT.md has the layout.
const blobFooterBytes = 38

var errChecksum = errors.New("checksum mismatch")

// checkedFS finds corruption in blob files before pebble does, and passes it to fail as a *corruptError.
// Pebble panics if a blob file is missing or its footer is corrupt. For a corrupt block, it
// neither names the file nor calls the event listener.
type checkedFS struct {
	vfs.FS
	fail      func(error)
	rewriting atomic.Pointer[string] // path of the blob file that is being rewritten, or nil
}

// Open opens a file for reading.
func (c *checkedFS) Open(path string, opts ...vfs.OpenOption) (vfs.File, error) {
	if !strings.HasSuffix(path, blobSuffix) {
		return c.FS.Open(path, opts...)
	}
	return c.openBlob(path, opts...)
}

// Unwrap is part of vfs.FS.
func (c *checkedFS) Unwrap() vfs.FS { return c.FS }

func (c *checkedFS) openBlob(path string, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := c.FS.Open(path, opts...)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, c.report(path, errMissing)
	}
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err == nil && info.Size() < blobFooterBytes {
		err = c.report(path, errTruncated)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &blobReader{File: f, fs: c, path: path, footerAt: info.Size() - blobFooterBytes}, nil
}

func (c *checkedFS) report(path string, cause error) error {
	err := &corruptError{File: path, Err: cause}
	c.fail(err)
	return err
}

// blobReader is a blob file that checks what is read from it.
type blobReader struct {
	vfs.File
	fs       *checkedFS
	path     string
	footerAt int64
}

// ReadAt reads the footer, or one block with its trailer. Pebble reads nothing else.
//
// Pebble panics if a read fails during a rewrite. The store then fails and ReadAt never returns, as in
// pebbleLogger.Fatalf.
func (r *blobReader) ReadAt(p []byte, offset int64) (int, error) {
	n, err := r.read(p, offset)
	if path := r.fs.rewriting.Load(); err != nil && path != nil && *path == r.path {
		r.fs.fail(fmt.Errorf("rewriting %s: %w", r.path, err))
		select {}
	}
	return n, err
}

func (r *blobReader) read(p []byte, offset int64) (int, error) {
	n, err := r.File.ReadAt(p, offset)
	if n < len(p) {
		if err == nil || errors.Is(err, io.EOF) {
			err = r.fs.report(r.path, errTruncated)
		}
		return n, err
	}
	data, sum := p[:n-crc32.Size], p[n-crc32.Size:]
	if offset == r.footerAt {
		sum, data = p[:crc32.Size], p[crc32.Size:]
	}
	if maskedCRC(data) != binary.LittleEndian.Uint32(sum) {
		return 0, r.fs.report(r.path, fmt.Errorf("%w in the %d bytes at %d", errChecksum, n, offset))
	}
	return n, nil
}

// verifyBlobs checks the size of every live blob file, which pebble does only for tables, and the checksums of the
// newest budget bytes.
func (s *Store) verifyBlobs(budget int64) error {
	// Only this method tells which files are live. A table refers to a file by its number before any rewrite.
	sizes := make(map[uint64]int64)
	for b := range s.db.DebugCurrentVersion().BlobFiles.All() {
		sizes[uint64(b.Physical.FileNum)] = int64(b.Physical.Size)
	}
	for _, number := range slices.Backward(slices.Sorted(maps.Keys(sizes))) {
		if err := s.verifyBlob(s.blobPath(number), sizes[number], budget >= 0); err != nil {
			return err
		}
		budget -= sizes[number]
	}
	return nil
}

func (s *Store) verifyBlob(path string, size int64, checksums bool) (err error) {
	checked := checkedFS{FS: s.opts.FS, fail: func(error) {}} // the caller reports the error
	f, err := checked.openBlob(path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	info, err := f.Stat()
	switch {
	case err != nil:
		return err
	case info.Size() != size:
		return &corruptError{File: path, Err: fmt.Errorf("the file has %d bytes instead of %d", info.Size(), size)}
	case checksums:
		return readBlocks(f, size)
	default:
		return nil
	}
}

// readBlocks reads the footer, the index and every block of a blob file.
func readBlocks(f io.ReaderAt, size int64) error {
	footer := make([]byte, blobFooterBytes)
	if _, err := f.ReadAt(footer, size-blobFooterBytes); err != nil {
		return err
	}
	index := make([]byte, binary.LittleEndian.Uint64(footer[12:])+block.TrailerLen)
	if _, err := f.ReadAt(index, int64(binary.LittleEndian.Uint64(footer[4:]))); err != nil {
		return err
	}
	// The second column of the index has the offset of each block, and the end of the last.
	const headerBytes, offsetsColumn = 4, 1
	var decoder colblk.BlockDecoder
	decoder.Init(index[:len(index)-block.TrailerLen], headerBytes)
	offsets := colblk.DecodeColumn(&decoder, offsetsColumn, decoder.Rows()+1, colblk.DataTypeUint, colblk.DecodeUnsafeUints)
	var data []byte
	for i := range decoder.Rows() {
		n := int(offsets.At(i+1) - offsets.At(i))
		data = slices.Grow(data[:0], n)[:n]
		if _, err := f.ReadAt(data, int64(offsets.At(i))); err != nil {
			return err
		}
	}
	return nil
}
