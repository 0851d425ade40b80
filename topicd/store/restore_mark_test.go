package store

import (
	"archive/tar"
	"bytes"
	"errors"
	"io/fs"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsgate/internal/testing/testcheck"
)

// advance writes one batch, and closes the store. It leaves the mark, as release 0.18 does.
func advance(t *testing.T, s *Store) {
	t.Helper()
	apply(t, s, func(b *Batch) { s.PutRestores(b, []byte("[]")) })
	testcheck.Must(t, s.Close())
}

func wantMarked(t *testing.T, o Options, want bool) {
	t.Helper()
	s := mustOpen(t, o)
	_, marked, err := s.RestoreMark()
	testcheck.Must(t, errors.Join(err, s.Close()))

	_, err = o.FS.Stat(o.FS.PathJoin(o.Dir, restoredFile))
	if exists := !errors.Is(err, fs.ErrNotExist); marked != want || exists != want {
		t.Errorf("marked: %t, the file exists: %t; want %t", marked, exists, want)
	}
}

func TestMarkIsVoidOnceTheStoreHasAdvanced(t *testing.T) {
	for name, restore := range map[string]func(*testing.T, Options, []byte) error{
		"extracted": func(_ *testing.T, o Options, archive []byte) error {
			err := extract(o.FS, o.Dir, tar.NewReader(bytes.NewReader(archive)))
			return errors.Join(err, o.FS.Remove(o.FS.PathJoin(o.Dir, incompleteFile)))
		},
		"received from 0.18": func(t *testing.T, o Options, archive []byte) error {
			_, err := ReceiveBackup(t.Context(), o, opener(withoutMark(t, archive)))
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				original, o := memOptions(vfs.NewMem()), memOptions(vfs.NewMem())
				advance(t, mustOpen(t, original))
				source := mustOpen(t, original)
				testcheck.Must(t, errors.Join(restore(t, o, archiveOf(t, source, func() {})), source.Close()))
				wantMarked(t, o, true)

				advance(t, mustOpen(t, o))
				wantMarked(t, o, false)

				testcheck.Must(t, MarkRestored(o, time.Time{}))
				advance(t, mustOpen(t, o))
				testcheck.Must(t, MarkRestored(o, time.Time{})) // It renews a void mark.
				wantMarked(t, o, true)

				advance(t, mustOpen(t, o))
				testcheck.Must(t, writeFile(o.FS, o.FS.PathJoin(o.Dir, restoredFile), strings.NewReader(`{"ba`)))
				wantMarked(t, o, true)
			})
		})
	}
}
