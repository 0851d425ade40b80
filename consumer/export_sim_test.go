package consumer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"sqsgate/consumer/internal/topology"
	"sqsgate/consumer/journal"
	"sqsgate/consumer/lease"
	"sqsgate/internal/format"
	"sqsgate/internal/ydb"
)

// NameAllPartitions disables the frontier rule: the read sessions of queues that are opened later name
// every unfinished partition, whatever the state of its ancestors.
func (c *Consumer) NameAllPartitions() {
	c.frontier = func(t topology.Map) []int64 {
		return slices.DeleteFunc(slices.Sorted(maps.Keys(t)), func(id int64) bool { return t[id].Finished() })
	}
}

// DurableOffsets returns the offset below which each served partition is durably finished. It omits a
// partition whose owner has an append in flight or does not respond before ctx ends.
func (q *Queue) DurableOffsets(ctx context.Context) map[int64]int64 {
	offsets := make(map[int64]int64)
	for _, o := range q.assignment.serving() {
		var offset int64
		var durable bool
		responded := o.inspect(func(ep *epoch) {
			offset = ep.finished()
			durable = !ep.pipeline.busy()
		}).wait(ctx)
		if responded && durable {
			offsets[o.partition] = offset
		}
	}
	return offsets
}

// IDs counts the deduplication IDs in memory: in the deduplication window and in the machines.
func (q *Queue) IDs() int {
	n := q.window.Len()
	for _, o := range q.assignment.serving() {
		<-o.inspect(func(ep *epoch) { ep.machine.EachID(func(lease.Hash, int64, int64) { n++ }) }).done
	}
	return n
}

// EpochProbe is an epoch to inspect while nothing runs in the bubble. Its methods, except Rebuilt, may be
// called only between Park and the closing of its channel.
type EpochProbe struct{ ep *epoch }

// Park stalls the epoch until resume is closed. If every goroutine in the bubble is blocked, the epoch
// stalls in its current state. After the next synctest.Wait, the returned function reports whether it
// is stalled, which it is not if it ended or was replaced.
func (s EpochProbe) Park(resume <-chan struct{}) (stands func() bool) {
	var parked atomic.Bool
	s.ep.owner.inspect(func(ep *epoch) {
		if ep == s.ep {
			parked.Store(true)
			<-resume
		}
	})
	return parked.Load
}

// Epochs returns the queue's epochs that respond before ctx ends.
func (q *Queue) Epochs(ctx context.Context) []EpochProbe {
	var list []EpochProbe
	for _, o := range q.assignment.serving() {
		var still EpochProbe
		if o.inspect(func(ep *epoch) { still.ep = ep }).wait(ctx) {
			list = append(list, still)
		} else if ctx.Err() != nil {
			return list
		}
	}
	return list
}

// Serves reports whether the epoch is still serving.
func (s EpochProbe) Serves() bool { return !s.ep.over() && s.ep.owner.serving.Load() }

// Partition returns the epoch's partition.
func (s EpochProbe) Partition() int64 { return s.ep.owner.partition }

// Epoch returns the epoch's number.
func (s EpochProbe) Epoch() int64 { return s.ep.journal.Epoch() }

// Known returns the offset after the last message that the machine knows.
func (s EpochProbe) Known() int64 { return s.ep.machine.Known() }

// Recount checks the machine's counters and lists.
func (s EpochProbe) Recount() error { return s.ep.machine.Check() }

// Waiting returns how many messages are set aside, apart from delayed ones.
func (s EpochProbe) Waiting() int {
	count := s.ep.countSetAside()
	return count.all - count.delayed
}

// AwaitsBodies reports whether receives pass over messages whose bodies are not cached.
func (s EpochProbe) AwaitsBodies() bool { return s.ep.machine.AwaitsBodies() }

// CheckResponses checks the pending calls: a call must be complete if and only if its state is durable.
func (s EpochProbe) CheckResponses() error {
	ep := s.ep
	for _, b := range append([]batch{ep.pending}, ep.pipeline.sealed...) {
		for _, c := range b.calls {
			if c.state.Load() == callCompleted {
				return fmt.Errorf("a call with inputs %+v is answered, and not durable", c.inputs)
			}
		}
	}
	if n := len(ep.pipeline.spare.calls); n > 0 {
		return fmt.Errorf("%d calls of a durable append are not answered", n)
	}
	return nil
}

// Frozen is the durable state of a machine.
type Frozen struct {
	digest    []byte
	counts    lease.Counts
	now       int64
	cursor    int64
	committed int64
	written   int64
	lastMove  uint64
}

func (f Frozen) String() string {
	return fmt.Sprintf("%+v cursor %d snapshot %x", f.counts, f.cursor, f.digest)
}

// Same reports whether clients cannot tell two machines apart.
func (f Frozen) Same(o Frozen) bool {
	return f.counts == o.counts && f.cursor == o.cursor && string(f.digest) == string(o.digest)
}

// Freeze returns the machine's state, or false while some of it is not durable.
func (s EpochProbe) Freeze() (Frozen, bool) {
	if s.ep.pipeline.busy() {
		return Frozen{}, false
	}
	return freeze(s.ep.machine, int64(s.ep.clock), s.ep.owner.committed.Load()), true
}

func freeze(m *lease.Machine, now, committed int64) Frozen {
	counts := m.Counts()
	counts.Unchecked = 0 // it counts from the beginning of an epoch
	return Frozen{digest: m.Digest(), counts: counts, now: now, cursor: m.Cursor(), committed: committed, lastMove: m.LastMove(), written: m.Written()}
}

// ErrNotRebuilt means that the machine could not be rebuilt at this moment.
var ErrNotRebuilt = errors.New("not rebuilt")

// Rebuilt returns the state that the next owner would build from the journal and the log if it started
// when f was frozen. held is f in comparable form.
func (s EpochProbe) Rebuilt(ctx context.Context, f Frozen) (held, rebuilt Frozen, err error) {
	q := s.ep
	replay, _, err := journal.Inspect(ctx, q.opts.Topics, q.client.journalTopic, q.client.journalPartition(s.Partition()), q.client.journalKey(s.Partition()))
	if err != nil {
		return f, rebuilt, fmt.Errorf("%w: %w", ErrNotRebuilt, err)
	}
	ep := q.owner.newEpoch(q.owner)
	ep.over, ep.clock, ep.average = func() bool { return false }, clock(f.now), 1024
	ep.bodies.Close() // The probe caches nothing.
	ep.readahead, ep.machine = &readahead{}, lease.New(q.rules.config())
	if err := recoverInto(ep.machine, replay); err != nil {
		return f, rebuilt, err
	}
	ep.machine.Recovered(f.now)
	ep.machine.MovesFrom(f.lastMove + 1)
	// The switch to lanes reaches the journal only with the next move.
	if next := f.lastMove + 1; next > firstLaneMove && next%(1<<movesPerMilli) == 0 && ep.machine.LastMove() < firstLaneMove {
		ep.machine.SkipMovesTo(next)
	}
	opts := *ep.opts
	opts.Level = func() format.Level { return format.Settings }
	ep.opts = &opts
	if f.committed > ep.machine.Cursor() {
		ep.input(f.now, lease.Input{Kind: lease.Committed, Upto: f.committed})
	}
	if q.spec.FIFO {
		if err := readUnjournaledKeys(ctx, q.rules, q.client, s.Partition(), ep.machine); err != nil {
			return f, rebuilt, fmt.Errorf("%w: %w", ErrNotRebuilt, err)
		}
	}
	if err := ep.loadUpto(ctx, f); err != nil {
		return f, rebuilt, fmt.Errorf("%w: %w", ErrNotRebuilt, err)
	}
	ep.input(f.now, lease.Input{Kind: lease.Tick})
	rebuilt = freeze(ep.machine, f.now, f.committed)
	last, ok, err := ep.source.At(ctx, f.cursor-1)
	if err != nil {
		return f, rebuilt, fmt.Errorf("%w: %w", ErrNotRebuilt, err)
	}
	written := f.written
	if ok {
		written = max(written, last.WriteTime)
	}
	if written > 0 {
		err = errors.Join(f.forget(q.rules.config(), written), rebuilt.forget(q.rules.config(), written))
	}
	return f, rebuilt, err
}

// forget drops the IDs that cannot matter to messages written at or after writeTime. When a machine
// does so itself depends on what it loads.
func (f *Frozen) forget(cfg lease.Config, writeTime int64) error {
	m := lease.New(cfg)
	if err := m.Restore(f.digest); err != nil {
		return err
	}
	m.Seen(lease.Hash{}, writeTime, 0)
	f.digest = m.Digest()
	return nil
}

// loadUpto loads the messages that the machine of f had loaded.
func (ep *epoch) loadUpto(ctx context.Context, f Frozen) error {
	if ep.machine.Cursor() >= f.cursor {
		return nil
	}
	reader, err := ep.source(ctx, ydb.ReadRequest{Offset: ep.machine.Cursor(), Credit: 1 << 20})
	if err != nil {
		return err
	}
	defer reader.Close()
	start, _ := reader.Bounds()
	ep.load(f.now, &event{start: start})
	for ep.machine.Cursor() < f.cursor {
		messages, cost, err := reader.Read()
		if err != nil {
			return err
		}
		reader.Grant(cost)
		messages = slices.DeleteFunc(messages, func(m ydb.Message) bool { return m.Offset >= f.cursor })
		ep.load(f.now, &event{start: -1, response: ep.bodies.Arrived(messages), cost: cost})
	}
	return nil
}

// OpenQueues returns the number of open queues.
func (c *Consumer) OpenQueues() int {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return len(c.queues)
}

// CloseIdle closes the queues that are not busy, and returns their number.
func (c *Consumer) CloseIdle() (idle int) {
	c.mu.Lock()
	for _, q := range c.queues {
		if q.idle(0) {
			idle++
		}
	}
	c.mu.Unlock()
	c.closeIdle(0)
	return idle
}

// HeldBytes returns the memory held by received messages.
func (c *Consumer) HeldBytes() int64 { return c.memory.used.Load() }

// CachedBodyBytes returns what the body cache holds.
func (c *Consumer) CachedBodyBytes() int64 { return c.bodies.Used() }
