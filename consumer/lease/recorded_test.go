package lease_test

import (
	"bytes"
	"fmt"
	"testing"

	"sqsgate/consumer/lease"
)

// A restart reads only dense runs of messages that were never received, and ends with the same state as before.
func TestRestartReadsOnlyDenseMessages(t *testing.T) {
	const count, waiting, now = 6400, 64, 1_700_000_000_000
	load := func(m *lease.Machine) {
		o := m.Cursor()
		m.Step(now, lease.Input{Kind: lease.Load, Message: lease.Message{Offset: o, WriteTime: now - 10_000 + o, Delay: -1, Group: number(int(o + 1))}})
	}
	for _, fifo := range []bool{false, true} {
		for _, c := range []struct{ every, visibility, read int64 }{
			{every: 1, visibility: 60_000, read: waiting},
			{every: 32, visibility: 60_000, read: waiting},
			{every: 32, visibility: 0, read: waiting},
			{every: 2, visibility: 0, read: waiting},
		} {
			t.Run(fmt.Sprintf("fifo %v, %+v", fifo, c), func(t *testing.T) {
				cfg := lease.Config{FIFO: fifo, Retention: 100_000}
				m := lease.New(cfg)
				for range count + waiting {
					load(m)
				}
				m.Step(now, lease.Input{Kind: lease.Receive, Max: count, Visibility: 1000})
				for o := range int64(count) {
					in := lease.Input{Kind: lease.Delete, Offset: o, Attempt: 1}
					if o%c.every == 0 {
						in.Kind, in.Visibility = lease.Visibility, c.visibility
					}
					m.Step(now, in)
				}
				again := lease.New(cfg)
				if err := again.Restore(m.Snapshot(nil)); err != nil {
					t.Fatal(err)
				}
				again.Recovered(now)
				again.StartLoading()
				read := int64(0)
				for ; again.Cursor() < m.Cursor(); read++ {
					load(again)
				}
				if err := again.Check(); err != nil {
					t.Error(err)
				}
				if read != c.read || !bytes.Equal(again.Snapshot(nil), m.Snapshot(nil)) {
					t.Errorf("%d messages were read, want %d; or the snapshots differ", read, c.read)
				}
				for _, later := range []int64{0, 60_000, 93_000} { // Leases end, then messages expire.
					m.Step(now+later, lease.Input{Kind: lease.Tick})
					again.Step(now+later, lease.Input{Kind: lease.Tick})
					if again.Counts() != m.Counts() {
						t.Errorf("after %d ms: counts %+v, without a restart %+v", later, again.Counts(), m.Counts())
					}
				}
			})
		}
	}
}

// A restart reads none of the messages that were set aside, whatever their groups and sizes.
func TestRestartResumesBehindSetAsideMessages(t *testing.T) {
	const count, now = 3000, 1_700_000_000_000
	for _, fifo := range []bool{false, true} {
		cfg := lease.Config{FIFO: fifo, MaxBytes: 6400}
		m := lease.New(cfg)
		for o := range int64(count) {
			msg := lease.Message{Offset: o, WriteTime: now - count + o, Delay: -1, Group: number(int(o%2 + 1))}
			if o == count/2 {
				msg.Size = 7000
			}
			m.Step(now, lease.Input{Kind: lease.Load, Message: msg})
		}
		for range 8 {
			m.Step(now, lease.Input{Kind: lease.Receive, Max: 10, Visibility: 1000})
		}
		snapshot := m.Snapshot(nil)
		if len(snapshot) > 6*count {
			t.Errorf("fifo %v: the snapshot has %d bytes", fifo, len(snapshot))
		}
		again := lease.New(cfg)
		if err := again.Restore(snapshot); err != nil {
			t.Fatal(err)
		}
		again.Recovered(now)
		again.StartLoading()
		if again.Cursor() != count {
			t.Errorf("fifo %v: reading resumes at offset %d, want %d", fifo, again.Cursor(), count)
		}
		if !bytes.Equal(again.Digest(), m.Digest()) {
			t.Errorf("fifo %v: the state differs after a restart", fifo)
		}
	}
}
