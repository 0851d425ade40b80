package store

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsgate/internal/testing/testcheck"
)

// withoutMark returns an archive as release 0.18 writes it.
func withoutMark(t *testing.T, archive []byte) []byte {
	t.Helper()
	var out bytes.Buffer
	from, to := tar.NewReader(bytes.NewReader(archive)), tar.NewWriter(&out)
	for header, err := from.Next(); !errors.Is(err, io.EOF); header, err = from.Next() {
		testcheck.Must(t, err)
		if header.Name != restoredFile {
			testcheck.Must(t, to.WriteHeader(header))
			_, err = io.Copy(to, from)
			testcheck.Must(t, err)
		}
	}
	testcheck.Must(t, to.Close())
	return out.Bytes()
}

func TestBackupIsMarkedAsRestored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wantMark := func(s *Store, wantSaved time.Time, want bool) {
			t.Helper()
			saved, marked, err := s.RestoreMark()
			if err != nil || marked != want || !saved.Equal(wantSaved) {
				t.Errorf("marked: %t at %v (%v), want %t at %v", marked, saved, err, want, wantSaved)
			}
			testcheck.Must(t, s.Close())
		}

		source := mustOpen(t, memOptions(vfs.NewMem()))
		now := time.Now()
		archive := archiveOf(t, source, func() {})
		wantMark(source, time.Time{}, false)

		current, released := memOptions(vfs.NewMem()), memOptions(vfs.NewMem())
		_, err := ReceiveBackup(t.Context(), current, opener(archive))
		testcheck.Must(t, errors.Join(err, MarkRestored(current, time.Time{})))
		wantMark(mustOpen(t, current), now, true)

		_, err = ReceiveBackup(t.Context(), released, opener(withoutMark(t, archive)))
		testcheck.Must(t, err)
		wantMark(mustOpen(t, released), time.Time{}, true)
	})
}
