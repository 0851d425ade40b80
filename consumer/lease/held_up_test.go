package lease_test

import (
	"testing"

	"sqsgate/consumer/lease"
)

func TestHeldUp(t *testing.T) {
	load := func(m *lease.Machine, group, id int) {
		msg := lease.Message{Offset: m.Cursor(), Delay: -1, Group: number(group), Deduplication: number(id)}
		m.Step(0, lease.Input{Kind: lease.Load, Message: msg})
	}

	// Each case continues a backlog of group 1, which is blocked.
	for name, tt := range map[string]struct {
		next func(m *lease.Machine, i int)
		want bool
	}{
		"blocked":         {func(m *lease.Machine, i int) { load(m, 1, i) }, true},
		"some duplicates": {func(m *lease.Machine, i int) { load(m, 1, i/2) }, true},
		"only duplicates": {func(m *lease.Machine, _ int) { load(m, 1, 1) }, true},
		"gaps": {func(m *lease.Machine, i int) {
			m.Step(0, lease.Input{Kind: lease.Gap, Upto: m.Cursor() + 100})
			load(m, 1, i)
		}, true},
		"in flight": {func(m *lease.Machine, i int) {
			load(m, i, i)
			receiveOffsets(m, 0, 1)
		}, false},
		"removed": {func(m *lease.Machine, i int) {
			load(m, i, i)
			m.Step(0, lease.Input{Kind: lease.Discard, Picks: []lease.Pick{{Offset: m.Cursor() - 1}}})
		}, false},
		"finished by another reader": {func(m *lease.Machine, _ int) {
			m.Step(0, lease.Input{Kind: lease.Committed, Upto: m.Cursor() + 1})
		}, false},
	} {
		m := lease.New(lease.Config{FIFO: true, DeduplicationWindow: 300_000})
		for id := 1; id <= 10; id++ {
			load(m, 1, id)
		}
		receiveOffsets(m, 0, 1)

		for i := 100; i < 120; i++ {
			tt.next(m, i)
		}
		if got := m.HeldUp(); got != tt.want || m.Ready() {
			t.Errorf("%s: HeldUp is %v and Ready is %v, want %v and false", name, got, m.Ready(), tt.want)
		}
	}
}
