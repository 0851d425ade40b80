package store

import (
	"bytes"
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// writeAndCrash writes pieces through a wrapper, syncs, and returns them and what a power failure leaves.
func writeAndCrash(t *testing.T, wrap func(vfs.File) vfs.File, sync func(vfs.File) error, pieces ...int) (written, left []byte) {
	t.Helper()
	fsys := vfs.NewCrashableMem()
	f, err := fsys.Create("f", vfs.WriteCategoryUnspecified)
	dir, dirErr := fsys.OpenDir("/")
	if err := errors.Join(err, dirErr); err != nil {
		t.Fatal(err)
	}
	f = wrap(f)
	for i, n := range pieces {
		piece := bytes.Repeat([]byte{byte(i + 1)}, n)
		written = append(written, piece...)
		if _, err := f.Write(piece); err != nil {
			t.Fatal(err)
		}
	}
	syncErr := errors.Join(sync(f), dir.Sync())
	left, err = readFile(fsys.CrashClone(vfs.CrashCloneCfg{}), "f")
	if err := errors.Join(syncErr, err, f.Close(), dir.Close()); err != nil {
		t.Fatal(err)
	}
	return written, left
}

func TestSyncOfATableEmptiesItsBuffer(t *testing.T) {
	for _, sync := range []func(vfs.File) error{vfs.File.Sync, vfs.File.SyncData} {
		written, left := writeAndCrash(t, func(f vfs.File) vfs.File { return newTableFile(f, true) }, sync, 1, 2*tableWriteBytes, 7)
		if !bytes.Equal(left, written) {
			t.Errorf("%d of %d bytes are left", len(left), len(written))
		}
	}
}

func TestZerosStayAheadOfALog(t *testing.T) {
	written, left := writeAndCrash(t, func(f vfs.File) vfs.File { return newLogFile(f) }, vfs.File.SyncData, 1, logAheadBytes, 2*logAheadBytes, 7)
	if !bytes.Equal(left, append(written, make([]byte, logAheadBytes-7)...)) {
		t.Errorf("%d bytes were written, the file has %d or others", len(written), len(left))
	}
}

func TestTablesArePacedUnlessBehind(t *testing.T) {
	for _, c := range []struct {
		processors int
		memTables  int64
		sublevels  int32
		want       bool
	}{{2, 2, 3, true}, {4, 1, 0, false}, {2, 3, 0, false}, {2, 1, 4, false}} {
		var m pebble.Metrics
		m.MemTable.Count, m.Levels[0].Sublevels = c.memTables, c.sublevels
		if got := shouldPace(c.processors, &m); got != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}
