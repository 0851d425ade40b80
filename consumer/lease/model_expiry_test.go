package lease_test

import (
	"testing"

	"pgregory.net/rapid"

	"sqsgate/consumer/lease"
)

func (q *model) expiredEarlier(m *message) bool {
	return q.sent(m) < q.cfg.ExpiredBefore && m.WriteTime <= q.cfg.RetentionRaised
}

// sweep removes all expired messages, wherever they are in the log.
func (q *model) sweep() {
	for _, m := range q.msgs {
		m.gone = m.gone || m.move == 0 && q.expired(m)
	}
}

// raise lengthens the retention period, and records what had expired as the catalog does.
func (d *driver) raise(t *rapid.T) {
	cfg := d.q.cfg
	if cfg.Retention == 0 || d.now-cfg.Retention < cfg.ExpiredBefore {
		return
	}
	d.step(t, lease.Input{Kind: lease.Tick})
	d.q.sweep()
	cfg.ExpiredBefore, cfg.RetentionRaised = d.now-cfg.Retention+1, max(d.now, d.write)
	cfg.Retention += 300
	d.q.configure(cfg)
	d.m.Configure(d.now, cfg)
	d.step(t, lease.Input{Kind: lease.Tick})
}

// sweep checks that a census after a Sweep is exact.
func (d *driver) sweep(t *rapid.T) {
	d.step(t, lease.Input{Kind: lease.Sweep})
	const unloaded = 3
	got := d.m.Census(d.m.Cursor() + unloaded)
	want, _ := d.q.counts()
	if got.Visible != int64(want.Visible+unloaded) || got.NotVisible != int64(want.InFlight+want.Moving) || got.Delayed != int64(want.Delayed) {
		t.Fatalf("census %+v, want %+v and %d unloaded messages", got, want, unloaded)
	}
	for _, m := range d.q.msgs {
		if at := d.q.sent(m) + d.q.cfg.Retention; d.q.cfg.Retention > 0 && !m.gone && m.move == 0 && at < got.Until {
			t.Fatalf("the census holds until %d, but message %d expires at %d", got.Until, m.Offset, at)
		}
	}
}

// Messages that the journal knows to be delayed count as delayed before they are loaded.
func TestCensusOfUnloadedDelays(t *testing.T) {
	m := lease.New(lease.Config{})
	if err := m.Apply(lease.Op{Kind: lease.OpDelay, Offset: 10, Count: 4, Time: 1, Deadline: 500}); err != nil {
		t.Fatal(err)
	}
	m.Recovered(100)
	m.StartLoading()
	if got, want := m.Census(20), (lease.Census{Visible: 16, Delayed: 4, Until: 500}); got != want {
		t.Errorf("census %+v, want %+v", got, want)
	}
	m.Step(500, lease.Input{Kind: lease.Tick})
	if got := m.Census(20); got.Visible != 20 || got.Delayed != 0 {
		t.Errorf("census %+v after the delay, want 20 visible messages", got)
	}
}

// A message that is loaded from the journal uses its sent time as its write time. That must not make
// the dead letters before it count as written before the raise.
func TestRecordedMessageDoesNotMoveTheRaise(t *testing.T) {
	m := lease.New(lease.Config{Retention: 10_000, ExpiredBefore: 900, RetentionRaised: 1000})
	if err := m.Apply(lease.Op{Kind: lease.OpDelay, Offset: 2, Count: 1, Time: 950}); err != nil {
		t.Fatal(err)
	}
	m.Recovered(2000)
	m.StartLoading()
	m.Step(2000, lease.Input{Kind: lease.Load, Message: lease.Message{Offset: 0, WriteTime: 1100}})
	m.Step(2000, lease.Input{Kind: lease.Load, Message: lease.Message{Offset: 1, WriteTime: 1200, SentTime: 500}})
	m.Step(2000, lease.Input{Kind: lease.Sweep, Upto: 1})
	if got := m.Counts().Visible; got != 2 || m.Cursor() != 3 {
		t.Errorf("%d visible messages below offset %d, want both dead letters", got, m.Cursor())
	}
}
