package lease_test

import (
	"bytes"
	"slices"

	"pgregory.net/rapid"

	"sqsgate/consumer/lease"
)

// peek checks that a peek changes nothing and agrees with the Census, and that after a restart it
// gives the same results before and after the messages are loaded.
func (d *driver) peek(t *rapid.T) {
	d.step(t, lease.Input{Kind: lease.Sweep})
	snapshot, end := d.m.Snapshot(nil), d.m.Cursor()
	restart := func() *lease.Machine {
		m := lease.New(d.q.cfg)
		if err := m.Restore(snapshot); err != nil {
			t.Fatal(err)
		}
		m.Recovered(d.now)
		return m
	}
	unloaded, loaded := restart(), restart()
	for _, in := range d.log {
		loaded.Step(d.now, lease.Input{Kind: lease.Gap, Upto: in.Message.Offset})
		loaded.Step(d.now, in)
	}
	census := d.m.Census(end)
	for state, want := range map[lease.State]int64{lease.StateVisible: census.Visible, lease.StateInFlight: census.NotVisible, lease.StateDelayed: census.Delayed} {
		f := lease.Filter{State: state}
		if got := d.peekAll(d.m, end, f); int64(len(got)) != want {
			t.Fatalf("peeked %+v in state %d, but the census counts %d", got, state, want)
		}
		if before, after := d.peekAll(unloaded, end, f), d.peekAll(loaded, end, f); !slices.Equal(before, after) {
			t.Fatalf("peeked %+v in state %d before loading, and %+v afterwards", before, state, after)
		}
	}
	if !bytes.Equal(snapshot, d.m.Snapshot(nil)) || len(d.m.TakeOps(nil)) > 0 {
		t.Fatal("the peek changed the machine")
	}
}

type peeked struct {
	offset int64
	lease.Status
}

// peekAll peeks at the log in small steps, as the shell does.
func (d *driver) peekAll(m *lease.Machine, end int64, f lease.Filter) (all []peeked) {
	log := make(map[int64]lease.Message)
	for _, in := range d.log {
		if in.Kind == lease.Load {
			log[in.Message.Offset] = in.Message
		}
	}
	for from := int64(0); from < end; {
		var offsets []int64
		offsets, from = m.Candidates(d.now, from, end, 3, f)
		for _, offset := range offsets {
			if msg, exists := log[offset]; exists {
				if s, ok := m.Peek(d.now, msg, f); ok {
					all = append(all, peeked{offset, s})
				}
			}
		}
	}
	return all
}
