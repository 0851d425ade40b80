package store

import (
	"archive/tar"
	"bytes"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// archiveOf returns the archive of a checkpoint, and calls meanwhile between creating and reading it.
func archiveOf(t *testing.T, s *Store, meanwhile func()) []byte {
	t.Helper()
	c, err := s.Checkpoint(t.Context(), time.Now())
	if err != nil {
		t.Fatal(err)
	}
	meanwhile()
	var archive bytes.Buffer
	if err := c.Archive(&archive); err != nil {
		t.Fatal(err)
	}
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	if int64(archive.Len()) != c.Size() {
		t.Errorf("the archive has %d bytes, but Size is %d", archive.Len(), c.Size())
	}
	return archive.Bytes()
}

// A backup has what was acknowledged before it began, although the store goes on writing and deleting.
func TestBackupHoldsAcknowledgedBatches(t *testing.T) {
	s := mustOpen(t, memOptions(vfs.NewMem()))
	defer func() { _ = s.Close() }()
	m := &model{p: &testPartition{topic: 7}}
	put := func(from int64) {
		if err := m.put(from, 50).run(t.Context(), s); err != nil {
			t.Fatal(err)
		}
	}
	put(0)
	archiveOf(t, s, func() { put(50) })
	archive := archiveOf(t, s, func() {
		if _, err := s.Checkpoint(t.Context(), time.Now()); err == nil || !strings.Contains(err.Error(), "another backup") {
			t.Errorf("a second checkpoint: %v", err)
		}
		apply(t, s, func(b *Batch) { b.DropTopic(7, 0) })
		if err := s.compact(); err != nil {
			t.Fatal(err)
		}
	})
	if names, _ := s.opts.FS.List(s.opts.Dir); slices.Contains(names, checkpointDir) {
		t.Error("the checkpoint was left behind")
	}
	o := memOptions(vfs.NewMem())
	if report, err := ReceiveBackup(t.Context(), o, opener(archive)); err != nil || report.Messages != 100 {
		t.Fatalf("the backup has %+v: %v", report, err)
	}
	if _, err := ReceiveBackup(t.Context(), o, opener(archive)); err == nil || !strings.Contains(err.Error(), "is not empty") {
		t.Errorf("a backup into the same directory: %v", err)
	}
	restored := mustOpen(t, o)
	defer func() { _ = restored.Close() }()
	verify(t, restored, []*model{m}, []int64{100})
}

func TestInterruptedBackupIsRejected(t *testing.T) {
	s := mustOpen(t, memOptions(vfs.NewMem()))
	defer func() { _ = s.Close() }()
	if err := (&model{p: &testPartition{topic: 7}}).put(0, 20).run(t.Context(), s); err != nil {
		t.Fatal(err)
	}
	archive := archiveOf(t, s, func() {})
	var escaping bytes.Buffer
	if err := tar.NewWriter(&escaping).WriteHeader(&tar.Header{Name: "../x"}); err != nil {
		t.Fatal(err)
	}
	inputs := [][]byte{append(escaping.Bytes(), archive...)}
	for n := 0; n < len(archive)-2*tarBlock; n += tarBlock {
		inputs = append(inputs, archive[:n])
	}
	for _, input := range inputs {
		o := memOptions(vfs.NewMem())
		_, received := ReceiveBackup(t.Context(), o, opener(input))
		_, verified := Verify(t.Context(), o)
		_, opened := Open(o)
		for _, err := range []error{received, verified, opened} {
			if err == nil || !strings.Contains(err.Error(), "incomplete") {
				t.Fatalf("with %d of %d bytes: %v", len(input), len(archive), err)
			}
		}
	}
}

func TestCheckpointOfCrashIsRemoved(t *testing.T) {
	o := memOptions(vfs.NewMem())
	for range 2 {
		s := mustOpen(t, o)
		if _, err := s.Checkpoint(t.Context(), time.Now()); err != nil {
			t.Error(err)
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func opener(archive []byte) func() (io.Reader, error) {
	return func() (io.Reader, error) { return bytes.NewReader(archive), nil }
}
