package lease

import (
	"slices"
	"testing"

	"sqsgate/internal/testing/testcheck"
)

// loadCount loads count messages into an empty machine, and returns their offsets.
func loadCount(m *Machine, count int) (offsets []int64) {
	for offset := range int64(count) {
		m.Step(0, Input{Kind: Load, Message: Message{Offset: offset, Delay: -1}})
		offsets = append(offsets, offset)
	}
	return offsets
}

func TestMovesContinueInTheNextStep(t *testing.T) {
	testcheck.AroundBatchSize(t, maxMovesPerStep, func(t *testing.T, count int) {
		for _, upto := range []int64{0, int64(count)} {
			m := New(Config{})
			all := loadCount(m, count)

			for want := range slices.Chunk(all, maxMovesPerStep) {
				var got []int64
				for _, e := range m.Step(0, Input{Kind: MoveOut, Max: count, Target: 1, Upto: upto}) {
					if e.Kind == Move {
						got = append(got, e.Offset)
					}
				}
				if !slices.Equal(got, want) {
					t.Errorf("Upto %d: a step has moved %v, want %v", upto, got, want)
				}
			}
		}
	})
}

func TestCandidatesContinueWhereTheyStopped(t *testing.T) {
	testcheck.AroundBatchSize(t, candidateSteps, func(t *testing.T, count int) {
		loaded := New(Config{})
		want := loadCount(loaded, count)
		end := int64(count)

		for name, m := range map[string]*Machine{"loaded": loaded, "unloaded": New(Config{})} {
			first, next := m.Candidates(0, 0, end, count, Filter{})
			second, next := m.Candidates(0, next, end, count, Filter{})
			if next != end || !slices.Equal(append(first, second...), want) {
				t.Errorf("%s: got %d and %d offsets up to %d, want each of %d once", name, len(first), len(second), next, count)
			}
		}
	})
}
