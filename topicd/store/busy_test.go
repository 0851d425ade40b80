package store

import (
	"bytes"
	"testing"
)

// The messages of a busy partition share no table with the keys before or after them.
func TestBusyPartitionHasItsOwnTables(t *testing.T) {
	s := mustOpen(t, Options{Dir: t.TempDir()})
	defer func() { _ = s.Close() }()
	for topic := range uint64(3) {
		if err := (&model{p: &testPartition{topic: topic}}).put(0, 20).run(t.Context(), s); err != nil {
			t.Fatal(err)
		}
	}
	// The marks of topic 2 are too old, and those of topic 0 too few.
	for _, marks := range []struct{ topic, n uint64 }{{2, busyMarks}, {1, recentMarks}, {0, busyMarks - 1}} {
		for range marks.n {
			s.busy.note(stateKey{topic: marks.topic})
		}
	}
	if err := s.db.Flush(); err != nil {
		t.Fatal(err)
	}
	levels, err := s.db.SSTables()
	if err != nil || len(levels[0]) != 3 {
		t.Fatalf("tables %v, %v; want three", levels, err)
	}
	for _, table := range levels[0] {
		if bytes.Equal(table.Smallest.UserKey, messageKey(1, 0, 0)) && bytes.Equal(table.Largest.UserKey, messageKey(1, 0, 19)) {
			return
		}
	}
	t.Errorf("no table has just the messages of the busy partition: %v", levels[0])
}
