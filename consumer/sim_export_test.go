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
	"sqsgate/internal/ydb"
	"sqsgate/internal/ydb/turns"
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
		responded := o.inspect(func(pl *partitionLoop) {
			offset = pl.finished()
			durable = !pl.pipeline.busy()
		}).wait(ctx)
		if responded && durable {
			offsets[o.partition] = offset
		}
	}
	return offsets
}

// OfferedInFlight adds up the messages in flight that the partitions have published for fair queuing.
func (q *Queue) OfferedInFlight() (count int) {
	for _, p := range q.planners.get(q.assignment.serving()).Partitions {
		count += p.Total.InFlight
	}
	return count
}

// IDs counts the deduplication IDs in memory: in the deduplication window and in the machines.
func (q *Queue) IDs() int {
	n := q.window.Len()
	for _, o := range q.assignment.serving() {
		<-o.inspect(func(pl *partitionLoop) { pl.machine.EachID(func(lease.Hash, int64, int64) { n++ }) }).done
	}
	return n
}

// LoopProbe is a loop to inspect while nothing runs in the bubble. Its methods, except Rebuilt, may be
// called only between Park and the closing of its channel.
type LoopProbe struct{ pl *partitionLoop }

// Park stalls the loop until resume is closed. If every goroutine in the bubble is blocked, the loop
// stalls in its current state. After the next synctest.Wait, the returned function reports whether it
// is stalled, which it is not if it ended or was replaced.
func (s LoopProbe) Park(resume <-chan struct{}) (stands func() bool) {
	var parked atomic.Bool
	s.pl.owner.inspect(func(pl *partitionLoop) {
		if pl == s.pl {
			parked.Store(true)
			<-resume
		}
	})
	return parked.Load
}

// Loops returns the queue's loops that respond before ctx ends.
func (q *Queue) Loops(ctx context.Context) []LoopProbe {
	var list []LoopProbe
	for _, o := range q.assignment.serving() {
		var still LoopProbe
		if o.inspect(func(pl *partitionLoop) { still.pl = pl }).wait(ctx) {
			list = append(list, still)
		} else if ctx.Err() != nil {
			return list
		}
	}
	return list
}

// Serves reports whether the loop is still serving.
func (s LoopProbe) Serves() bool { return !s.pl.over() && s.pl.owner.status().serving }

// Partition returns the loop's partition.
func (s LoopProbe) Partition() int64 { return s.pl.owner.partition }

// Epoch returns the epoch of the loop's journal.
func (s LoopProbe) Epoch() int64 { return s.pl.journal.Epoch() }

// Known returns the offset after the last message that the machine knows.
func (s LoopProbe) Known() int64 { return s.pl.machine.Known() }

// Recount checks the machine's counters and lists.
func (s LoopProbe) Recount() error { return s.pl.machine.Check() }

// Waiting returns how many messages are set aside, apart from delayed ones.
func (s LoopProbe) Waiting() int {
	count := s.pl.countSetAside()
	return count.all - count.delayed
}

// AwaitsBodies reports whether receives pass over messages whose bodies are not cached.
func (s LoopProbe) AwaitsBodies() bool { return s.pl.machine.AwaitsBodies() }

// CheckResponses checks the pending calls: a call must be complete if and only if its state is durable.
func (s LoopProbe) CheckResponses() error {
	pl := s.pl
	for _, b := range append([]batch{pl.pending}, pl.pipeline.sealed...) {
		for _, c := range b.calls {
			if c.state.Load() == callCompleted {
				return fmt.Errorf("a call with inputs %+v is answered, and not durable", c.inputs)
			}
		}
	}
	if n := len(pl.pipeline.spare.calls); n > 0 {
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

// HasDelayed reports whether any message is delayed.
func (f Frozen) HasDelayed() bool { return f.counts.Delayed > 0 }

// Freeze returns the machine's state, or false while some of it is not durable.
func (s LoopProbe) Freeze() (Frozen, bool) {
	if s.pl.pipeline.busy() {
		return Frozen{}, false
	}
	return freeze(s.pl.machine, s.pl.last, s.pl.owner.status().committed), true
}

func freeze(m *lease.Machine, now, committed int64) Frozen {
	counts := m.Counts()
	counts.Unchecked = 0 // it counts from the beginning of a loop
	return Frozen{digest: m.Digest(), counts: counts, now: now, cursor: m.Cursor(), committed: committed, lastMove: m.LastMove(), written: m.Written()}
}

// ErrNotRebuilt means that the machine could not be rebuilt at this moment.
var ErrNotRebuilt = errors.New("not rebuilt")

// Rebuilt returns the state that the next owner would build from the journal and the log if it started
// when f was frozen. held is f in comparable form.
func (s LoopProbe) Rebuilt(ctx context.Context, f Frozen) (held, rebuilt Frozen, err error) {
	q := s.pl
	replay, _, err := journal.Inspect(ctx, q.opts.Topics, q.client.journalTopic, q.client.journalPartition(s.Partition()), q.client.journalKey(s.Partition()))
	if err != nil {
		return f, rebuilt, fmt.Errorf("%w: %w", ErrNotRebuilt, err)
	}
	env := *q.loopEnv
	spawnNothing := func(func(context.Context)) {} // The probe needs only the machine, and no background work.
	pl := (&owner{env: &env, log: q.log, partition: s.Partition()}).newLoop(ctx, spawnNothing)
	pl.machineClock = newMachineClock(q.opts.Clock)
	pl.last = f.now
	pl.average = 1024
	pl.bodies.Close() // The probe caches nothing.
	pl.readahead, pl.machine = &readahead{}, lease.New(q.rules.config())
	if err := recoverInto(pl.machine, replay); err != nil {
		return f, rebuilt, err
	}
	pl.machine.Recovered(f.now)
	pl.machine.MovesFrom(f.lastMove + 1)
	// The switch to lanes reaches the journal only with the next move.
	if next := f.lastMove + 1; next > firstLaneMove && next%(1<<movesPerMilli) == 0 && pl.machine.LastMove() < firstLaneMove {
		pl.machine.SkipMovesTo(next)
	}
	if f.committed > pl.machine.Cursor() {
		pl.input(f.now, lease.Input{Kind: lease.Committed, Upto: f.committed})
	}
	if q.spec.FIFO {
		if err := readUnjournaledKeys(ctx, q.rules, q.client, s.Partition(), pl.machine); err != nil {
			return f, rebuilt, fmt.Errorf("%w: %w", ErrNotRebuilt, err)
		}
	}
	if err := pl.loadUpto(ctx, f); err != nil {
		return f, rebuilt, fmt.Errorf("%w: %w", ErrNotRebuilt, err)
	}
	pl.input(f.now, lease.Input{Kind: lease.Tick})
	rebuilt = freeze(pl.machine, f.now, f.committed)
	last, ok, err := pl.source.At(ctx, f.cursor-1)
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
func (pl *partitionLoop) loadUpto(ctx context.Context, f Frozen) error {
	if pl.machine.Cursor() >= f.cursor {
		return nil
	}
	reader, err := pl.source(ctx, ydb.ReadRequest{Offset: pl.machine.Cursor(), Credit: 1 << 20})
	if err != nil {
		return err
	}
	defer reader.Close()
	start, _ := reader.Bounds()
	pl.load(f.now, &messagesRead{start: start})
	for pl.machine.Cursor() < f.cursor {
		messages, cost, err := reader.Read()
		if err != nil {
			return err
		}
		reader.Grant(cost)
		messages = slices.DeleteFunc(messages, func(m ydb.Message) bool { return m.Offset >= f.cursor })
		pl.load(f.now, &messagesRead{start: -1, response: pl.bodies.Arrived(messages), cost: cost})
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

// WindowWait is how long sends wait for keys that cannot be read.
const WindowWait = windowWait

// UnreadIDs is logged when sends stop waiting for such keys.
const UnreadIDs = unreadIDs

// SetReadBudget replaces the budget for the reads of the queues that are opened later.
func (c *Consumer) SetReadBudget(budget *turns.Budget) { c.readBound.Budget = budget }
