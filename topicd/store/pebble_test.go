package store

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"sqsgate/internal/testing/testcheck"
)

// TestPebbleAssumptions checks behaviour that the store relies on and pebble does not guarantee.
// If it fails after an upgrade of pebble, the store has to change.
func TestPebbleAssumptions(t *testing.T) {
	// logFile ignores the error of WriteAt, so nothing else would notice that it stopped working.
	t.Run("WriteAt on a log works and keeps the file offset", func(t *testing.T) {
		dir := t.TempDir()
		check := func(path string, f vfs.File) {
			t.Helper()
			log := newLogFile(f)
			first := bytes.Repeat([]byte{1}, int(log.size)+1) // ends after the old content
			_, firstErr := log.Write(bytes.Clone(first))
			_, secondErr := log.Write([]byte{2})
			testcheck.Must(t, errors.Join(firstErr, secondErr, log.Close()))
			got, err := os.ReadFile(path)
			testcheck.Must(t, err)
			if want := append(append(first, 2), make([]byte, logAheadBytes-1)...); !bytes.Equal(got, want) {
				t.Errorf("%s has %d bytes, want the %d written and then %d zeros", path, len(got), len(first)+1, logAheadBytes-1)
			}
		}
		created, reused := filepath.Join(dir, "created.log"), filepath.Join(dir, "reused.log")
		f, err := vfs.Default.Create(created, vfs.WriteCategoryUnspecified)
		testcheck.Must(t, err)
		check(created, f)
		f, err = vfs.Default.ReuseForWrite(created, reused, vfs.WriteCategoryUnspecified)
		testcheck.Must(t, err)
		check(reused, f)
	})

	t.Run("ApplyNoSyncWait returns before the sync and SyncWait after it", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			var hold, synced atomic.Bool
			release := make(chan struct{})
			s := mustOpen(t, memOptions(errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
				if hold.Load() && strings.HasSuffix(op.Path, ".log") && (op.Kind == errorfs.OpFileSync || op.Kind == errorfs.OpFileSyncData) {
					<-release
				}
				return nil
			}))))
			hold.Store(true)
			batch := s.db.NewBatch()
			testcheck.Must(t, errors.Join(batch.Set([]byte("key"), []byte("value"), nil), s.db.ApplyNoSyncWait(batch, pebble.Sync)))
			if value, err := s.get([]byte("key")); string(value) != "value" {
				t.Errorf("before the sync the value is %q (%v), but the next batch must see it", value, err)
			}
			done := make(chan error)
			go func() {
				err := batch.SyncWait()
				synced.Store(true)
				done <- err
			}()
			synctest.Wait()
			if synced.Load() {
				t.Error("SyncWait returned before the log was synced")
			}
			close(release)
			testcheck.Must(t, errors.Join(<-done, batch.Close(), s.Close()))
		})
	})
}
