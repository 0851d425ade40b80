package store

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsgate/internal/testing/testcheck"
)

// writeBatches writes n batches, and returns the position after each.
func writeBatches(t *testing.T, s *Store, n int) (positions []Position) {
	t.Helper()
	for range n {
		apply(t, s, func(b *Batch) { b.PutState(1, 0, State{}) })
		positions = append(positions, s.Position())
	}
	return positions
}

func wantContains(t *testing.T, s *Store, want bool, positions ...Position) {
	t.Helper()
	for _, p := range positions {
		if got := s.Contains(p); got != want {
			t.Errorf("Contains(%+v) = %v at %+v, want %v", p, got, s.Position(), want)
		}
	}
}

func TestPositionsSurviveRestartsAndCrashes(t *testing.T) {
	disk := vfs.NewCrashableMem()
	var seen []Position
	for run, batches := range []int{0, 2, 0, 0, 1, 3, 0} {
		s := mustOpen(t, memOptions(disk))
		seen = append(seen, s.Position())
		wantContains(t, s, true, seen...)
		seen = append(seen, writeBatches(t, s, batches)...)
		wantContains(t, s, true, seen...)
		if run%2 == 1 {
			disk = disk.CrashClone(vfs.CrashCloneCfg{})
		}
		testcheck.Must(t, s.Close())
	}
}

// A copy lacks the later positions, however much is written to it. The original lacks those of the copy.
func TestCopyLacksLaterPositions(t *testing.T) {
	disk := vfs.NewCrashableMem()
	original := mustOpen(t, memOptions(disk))
	defer func() { testcheck.Must(t, original.Close()) }()
	earlier := writeBatches(t, original, 2)
	snapshot := disk.CrashClone(vfs.CrashCloneCfg{})
	later := writeBatches(t, original, 3)

	for range 2 {
		restored := mustOpen(t, memOptions(snapshot))
		wantContains(t, restored, false, later...)
		own := writeBatches(t, restored, 5)
		wantContains(t, restored, false, later...)
		wantContains(t, restored, true, earlier...)
		wantContains(t, restored, true, Position{})
		wantContains(t, original, false, own...)
		testcheck.Must(t, restored.Close())
	}
}
