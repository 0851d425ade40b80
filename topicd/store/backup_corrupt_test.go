package store

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
)

const backupMessages = 4

func backupBody(offset int) []byte { return bytes.Repeat([]byte{byte('a' + offset)}, 2<<10) }

// backupFiles returns a backup whose messages are spread over the tables and blob files of two flushes.
func backupFiles(t *testing.T) map[string][]byte {
	t.Helper()
	s := mustOpen(t, memOptions(vfs.NewMem()))
	defer func() { testcheck.Must(t, s.Close()) }()

	partition := &testPartition{topic: 7}
	for offset := range backupMessages {
		if offset == backupMessages/2 {
			testcheck.Must(t, s.flush(t.Context()))
		}
		testcheck.Must(t, newPutOp(partition, &Message{Data: backupBody(offset)}).run(t.Context(), s))
	}

	files := make(map[string][]byte)
	archive := tar.NewReader(bytes.NewReader(archiveOf(t, s, func() {})))
	for {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		testcheck.Must(t, err)

		files[header.Name], err = io.ReadAll(archive)
		testcheck.Must(t, err)
	}
}

// damagedCopies yields the files with one of them missing, and with that file cut or altered at every step bytes from its end.
func damagedCopies(files map[string][]byte, name string, step int) iter.Seq2[string, map[string][]byte] {
	return func(yield func(string, map[string][]byte) bool) {
		damaged := maps.Clone(files)
		delete(damaged, name)
		if !yield(name+" is missing", damaged) {
			return
		}

		for at := len(files[name]) - 1; at >= 0; at -= step {
			damaged[name] = files[name][:at]
			if !yield(fmt.Sprintf("%s is cut at %d", name, at), damaged) {
				return
			}

			damaged[name] = slices.Clone(files[name])
			damaged[name][at] ^= 1
			if !yield(fmt.Sprintf("%s is altered at %d", name, at), damaged) {
				return
			}
		}
	}
}

// restores reports whether Verify accepts a backup. If it does, every message must be restored.
func restores(t *testing.T, what string, files map[string][]byte) bool {
	t.Helper()
	o := memOptions(disk(t, files))
	if _, err := Verify(t.Context(), o); err != nil {
		return false
	}

	s := mustOpen(t, o)
	defer func() { testcheck.Must(t, s.Close()) }()

	messages, err := s.Read(nil, 7, 0, 0, backupMessages, 1<<20)
	if err != nil || len(messages) != backupMessages {
		t.Fatalf("%s: verified, but %d of %d messages are restored: %v", what, len(messages), backupMessages, err)
	}
	for offset, m := range messages {
		if !bytes.Equal(m.Data, backupBody(offset)) {
			t.Fatalf("%s: verified, but message %d has changed", what, offset)
		}
	}
	return true
}

func TestDamagedBackupIsRejectedOrComplete(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	files := backupFiles(t)
	if names := fmt.Sprint(slices.Sorted(maps.Keys(files))); !strings.Contains(names, blobSuffix) || !restores(t, "undamaged", files) {
		t.Fatalf("want a valid backup with blob files, got %s", names)
	}

	for name, content := range files {
		step := 1 + len(content)/40
		if strings.HasPrefix(name, "MANIFEST") {
			step = 1 // A cut between two records leaves a valid file.
		}
		for what, damaged := range damagedCopies(files, name, step) {
			restores(t, what, damaged)
		}
	}
}

func TestBackupWithATornManifestDoesNotOpen(t *testing.T) {
	files := backupFiles(t)
	manifest, err := currentManifest(disk(t, files), "data")
	testcheck.Must(t, err)
	files[manifest] = files[manifest][:len(files[manifest])-1]

	o := memOptions(disk(t, files))
	_, verified := Verify(t.Context(), o)
	_, opened := Open(o)
	for _, err := range []error{verified, opened} {
		if damaged, ok := errors.AsType[*corruptError](err); !ok || damaged.File != "data/"+manifest {
			t.Errorf("got %v, want an error that names %s", err, manifest)
		}
	}
}

// Releases up to 0.12 wrote such backups.
func TestBackupWithoutABatchNumberRestores(t *testing.T) {
	files := backupFiles(t)
	delete(files, ackedFile)
	if !restores(t, "an older backup", files) {
		t.Error("the backup is rejected")
	}
}

// linkHookFS calls a function before each hard link, which only a checkpoint creates.
type linkHookFS struct {
	vfs.FS
	beforeLink func()
}

func (f *linkHookFS) Link(oldName, newName string) error {
	f.beforeLink()
	return f.FS.Link(oldName, newName)
}

// Batches that are acknowledged and flushed while the files are linked are not in the backup, which must not require them.
func TestBackupDuringWritesRestores(t *testing.T) {
	fsys := &linkHookFS{FS: vfs.NewMem()}
	s := mustOpen(t, memOptions(fsys))
	defer func() { testcheck.Must(t, s.Close()) }()

	m := &model{p: &testPartition{topic: 7}}
	written := int64(0)
	write := func() {
		testcheck.Must(t, m.put(written, 10).run(t.Context(), s))
		testcheck.Must(t, s.flush(t.Context()))
		written += 10
	}
	write()
	fsys.beforeLink = write

	o := memOptions(vfs.NewMem())
	report, err := ReceiveBackup(t.Context(), o, opener(archiveOf(t, s, func() {})))
	if err != nil || report.Messages != 10 || written == 10 {
		t.Fatalf("the backup has %d of %d messages: %v", report.Messages, written, err)
	}

	restored := mustOpen(t, o)
	verify(t, restored, []*model{m}, []int64{10})
	testcheck.Must(t, restored.Close())
}
