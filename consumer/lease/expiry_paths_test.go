package lease_test

import (
	"slices"
	"testing"

	"sqsgate/consumer/lease"
)

// A dead letter keeps its send time, so it can expire at any position, before the messages ahead of it.
func TestNoPathTakesAnExpiredMessage(t *testing.T) {
	const count, retention, loaded = 3, 60_000, 50_000

	for name, take := range map[string]lease.Input{
		"receive":           {Kind: lease.Receive, Max: count, Visibility: 1000},
		"move":              {Kind: lease.MoveOut, Max: count, Target: 1},
		"move with a bound": {Kind: lease.MoveOut, Max: count, Target: 1, Upto: count},
	} {
		for expired := range int64(count) {
			m := lease.New(lease.Config{Retention: retention})
			for offset := range int64(count) {
				msg := lease.Message{Offset: offset, WriteTime: loaded}
				if offset == expired {
					msg.SentTime = 1
				}
				m.Step(loaded, lease.Input{Kind: lease.Load, Message: msg})
			}

			taken := takenOffsets(m.Step(retention+1, take))
			if len(taken) != count-1 || slices.Contains(taken, expired) {
				t.Errorf("a %s takes the offsets %v, want all but %d", name, taken, expired)
			}
		}
	}
}

// takenOffsets returns the offsets that the effects deliver or move.
func takenOffsets(effects []lease.Effect) (offsets []int64) {
	for _, e := range effects {
		if e.Kind == lease.Move {
			offsets = append(offsets, e.Offset)
		}
		for _, d := range e.Deliveries {
			offsets = append(offsets, d.Offset)
		}
	}
	return offsets
}
