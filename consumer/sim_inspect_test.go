package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"testing/synctest"
	"time"

	"sqsgate/consumer"
	"sqsgate/consumer/journal"
	"sqsgate/internal/ydb"
)

// inspector checks running gateways for I11, I13, I16 and I18, and for journals that are trimmed too
// far (I10). It is used by one goroutine.
type inspector struct {
	w *world
	// compared counts the states that were compared with their journals.
	compared int
}

// inspection bounds one inspection, because a gateway may stall.
const inspection = 300 * time.Millisecond

// seen is one epoch at the moment of an inspection.
type seen struct {
	consumer.LoopProbe
	queue   *simQueue
	gateway string
	journal string
	sent    int64 // the last sequence number of its journal
	frozen  consumer.Frozen
	whole   bool // all of its state is durable
	known   int64
}

func (i *inspector) inspect(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, inspection)
	defer cancel()
	var all []seen
	i.w.mu.Lock()
	gateways := append([]*gateway(nil), i.w.gateways...)
	i.w.mu.Unlock()
	for _, q := range i.w.all() {
		for _, g := range gateways {
			for _, s := range g.queue(q).Loops(ctx) {
				all = append(all, seen{LoopProbe: s, queue: q, gateway: g.name, journal: q.journalName(s.Partition())})
			}
		}
	}
	synctest.Wait()
	resume := make(chan struct{})
	stands := make([]func() bool, len(all))
	for n, s := range all {
		stands[n] = s.Park(resume)
	}
	synctest.Wait()
	var whole []seen
	for n, s := range all {
		if !stands[n]() || !s.Serves() {
			continue
		}
		s.sent, _ = i.w.h.lastSent(s.journal)
		s.known = s.Known()
		if err := s.Recount(); err != nil {
			i.violation(&s, "I16 counters", "%v", err)
		}
		if err := s.CheckResponses(); err != nil {
			i.violation(&s, "I18 answers", "%v", err)
		}
		i.w.noteCrowds(&s)
		s.frozen, s.whole = s.Freeze()
		whole = append(whole, s)
	}
	close(resume)
	for _, s := range whole {
		i.compare(ctx, &s)
	}
	i.ends(ctx, whole)
	i.trimmed(ctx)
}

func (i *inspector) violation(s *seen, invariant, format string, args ...any) {
	c := check{w: i.w, h: i.w.h}
	where := fmt.Sprintf("%s on %s: ", s.journal, s.gateway)
	c.violation(invariant, []*simMessage{{queue: s.queue}}, "%s", where+fmt.Sprintf(format, args...))
}

// compare checks I11: the state rebuilt from the journal and the log equals the machine's.
func (i *inspector) compare(ctx context.Context, s *seen) {
	const epochShift = 40
	if !s.whole || s.sent>>epochShift != s.Epoch() || i.w.h.raised(s.queue) {
		return // fenced, or messages have expired that the raised period would keep
	}
	held, rebuilt, err := s.Rebuilt(ctx, s.frozen)
	if last, _ := i.w.h.lastSent(s.journal); last != s.sent || errors.Is(err, consumer.ErrNotRebuilt) && !errors.Is(err, journal.ErrCorrupt) {
		return // the state has changed in the meantime
	}
	if raised := i.w.h.serverClock.RightTime(int64(s.queue.generations.current(0))); !i.w.h.openedAfter(s.journal, raised) {
		return // the sends that it has loaded since its last append may have no keys in the new generation
	}
	differs := err != nil || !rebuilt.Same(held)
	if differs && i.mayBeFinished(ctx, s) {
		return // a successor does not open such a partition, and trims its records
	}
	if err != nil {
		i.violation(s, "I11 replay", "%v", err)
		return
	}
	behind, _ := i.w.h.clockErrors.Range(time.Now().Add(-time.Minute), time.Now())
	if differs && behind > 0 && (held.HasDelayed() || rebuilt.HasDelayed()) {
		return // the delay of a message from the future counts from when it is loaded
	}
	i.compared++
	if !rebuilt.Same(held) {
		i.violation(s, "I11 replay", "\n     held %v\n rebuilt %v", held, rebuilt)
	}
}

// mayBeFinished reports whether the partition of an epoch has split and is fully committed, or cannot be described.
func (i *inspector) mayBeFinished(ctx context.Context, s *seen) bool {
	d, err := i.w.tryDescribe(ctx, ydb.DescribeRequest{Path: s.queue.topic, Consumer: shared})
	if err != nil {
		return true
	}
	p := d.Partition(s.Partition())
	return p != nil && !p.Active && p.Committed >= p.End
}

// ends checks I13: no owner knows of messages beyond the end of the topic.
func (i *inspector) ends(ctx context.Context, all []seen) {
	ends := make(map[*simQueue]map[int64]int64)
	for _, q := range i.w.all() {
		d, err := i.w.tryDescribe(ctx, ydb.DescribeRequest{Path: q.topic, Stats: true})
		if err != nil {
			continue
		}
		ends[q] = make(map[int64]int64)
		for _, p := range d.Partitions {
			ends[q][p.ID] = p.End
		}
	}
	for _, s := range all {
		if end, known := ends[s.queue][s.Partition()]; known && s.known > end {
			i.violation(&s, "I13 end of the log", "it knows messages up to %d, the topic ends at %d", s.known, end)
		}
	}
}

// trimmed checks that every partition that has to be read still has its journal.
func (i *inspector) trimmed(ctx context.Context) {
	for _, q := range i.w.all() {
		d, err := i.w.tryDescribe(ctx, ydb.DescribeRequest{Path: q.topic, Consumer: shared})
		if err != nil {
			continue
		}
		for _, p := range d.Partitions {
			if !p.Active && p.Committed >= p.End {
				continue
			}
			key := journal.Key{Incarnation: q.spec.Incarnation, Partition: p.ID}
			of := seen{queue: q, gateway: "the server", journal: q.journalName(p.ID)}
			_, durable := i.w.h.lastSent(of.journal)
			_, found, err := journal.Inspect(ctx, i.w.conn.Load().Topics(), journal.Path(stateRoot, q.name, shared, q.spec.Incarnation), 0, key)
			if errors.Is(err, journal.ErrCorrupt) || err == nil && durable && !found {
				i.violation(&of, "I10 journal", "found %v, %v", found, err)
			}
		}
	}
}

// raised reports whether the retention period of a queue was ever raised.
func (h *history) raised(q *simQueue) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	last := time.Duration(0)
	for _, r := range h.retained {
		if r.queue != q {
			continue
		}
		if last != 0 && r.d > last {
			return true
		}
		last = r.d
	}
	return false
}
