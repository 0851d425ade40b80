package topicd

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"sqsgate/topicd/store"
)

// A scheme entry of a newer version is rejected before the store is opened for writing.
func TestNewerSchemeChangesNothing(t *testing.T) {
	dir := t.TempDir()
	s := newServer(t, Options{DataDir: dir})
	err := s.commit(t.Context(), store.RoomData, func(b *store.Batch) error {
		b.PutEntry("/local/newer", []byte(`{"v": 99}`))
		return nil
	})
	if err := errors.Join(err, s.Close()); err != nil {
		t.Fatal(err)
	}
	contents := func() map[string][]byte {
		entries, err := os.ReadDir(dir)
		if err != nil {
			t.Fatal(err)
		}
		files := make(map[string][]byte)
		for _, e := range entries {
			if files[e.Name()], err = os.ReadFile(filepath.Join(dir, e.Name())); err != nil {
				t.Fatal(err)
			}
		}
		return files
	}
	before := contents()
	if _, err := VerifyStore(t.Context(), dir, 0, nil); !errors.Is(err, store.ErrVersion) {
		t.Errorf("VerifyStore: %v, want ErrVersion", err)
	}
	if _, err := New(Options{DataDir: dir}); !errors.Is(err, store.ErrVersion) {
		t.Errorf("New: %v, want ErrVersion", err)
	}
	if diff := cmp.Diff(before, contents()); diff != "" {
		t.Errorf("the directory has changed (-before +after):\n%s", diff)
	}
}
