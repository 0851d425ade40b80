package consumer

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
)

// A queue that is not open here is counted and listed with temporary lease machines: each recovers from the journal
// of a partition and loads its first unfinished messages. Nothing is written or fenced, so the
// queue may be open on another gateway.

const (
	// storedReaders is how many partitions of a queue are counted at a time.
	storedReaders = 4
	// headMessages and headBytes bound what is read of one partition. Delayed messages are
	// bounded by headDelayedBytes instead, because only reading them shows that they are delayed.
	headMessages     = 2000
	headBytes        = 1 << 20
	headDelayedBytes = 16 << 20
	// headTimeout ends the reading of a partition once its oldest message is known.
	headTimeout = time.Second
	// storedValidity is how long such a count is reused while the offsets do not change. It
	// corrects a count that raced with the last requests at a previous owner.
	storedValidity = 5 * time.Minute
	// backlogValidity replaces it for a backlog that has been counted again, because each count reads a blob.
	backlogValidity = time.Hour
)

// storedQueue reads a queue from its topic and journal. It is not safe for concurrent use.
//
// It checks no FIFO message against the partition's ancestors. A retry that was stored after a split, and its original
// before it, is therefore counted and listed until the open queue has dropped it. It is never delivered.
type storedQueue struct {
	rules  *rules
	client *topicClient
}

func (c *Consumer) newStoredQueue(spec *Spec) *storedQueue {
	return &storedQueue{newRules(spec, &c.opts), c.newTopicClient(spec)}
}

// summarize counts the messages of the queue. earlier has the partial tallies of the last count.
func (q *storedQueue) summarize(ctx context.Context, partitions map[int64]*PartitionOverview, earlier map[int64]*tally) (summary, error) {
	s := newSummary(q.rules)
	s.stored = true
	s.until = q.now() + storedValidity.Milliseconds()
	var unfinished []*PartitionOverview
	for id, p := range partitions {
		s.extents[id] = extent{p.End, p.End}
		if p.uncommitted() > 0 {
			unfinished = append(unfinished, p)
		}
	}
	if len(unfinished) == 0 {
		return s, nil
	}
	if err := q.describeJournal(ctx, partitions); err != nil {
		return summary{}, err
	}
	var mu sync.Mutex
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(storedReaders)
	for _, p := range unfinished {
		g.Go(func() error {
			t, err := q.count(ctx, p, earlier[p.ID])
			if err != nil {
				return fmt.Errorf("counting partition %d of %s: %w", p.ID, q.rules.Topic, err)
			}
			mu.Lock()
			defer mu.Unlock()
			s.addTally(p.ID, t)
			return nil
		})
	}
	err := g.Wait()
	return s, err
}

// describeJournal learns where the journal has the records of the partitions.
func (q *storedQueue) describeJournal(ctx context.Context, partitions map[int64]*PartitionOverview) error {
	described, err := q.client.journals.Describe(ctx, q.client.journalTopic)
	if err != nil {
		return fmt.Errorf("describing journal %s: %w", q.client.journalTopic, err)
	}
	return q.client.locateRecords(ctx, ydb.PartitionCount(described), slices.Collect(maps.Keys(partitions)))
}

// count counts the messages of one partition. It reads nothing if earlier, a partial tally or nil, still holds.
func (q *storedQueue) count(ctx context.Context, p *PartitionOverview, earlier *tally) (*tally, error) {
	validity := storedValidity
	if earlier != nil && max(p.Start, p.Committed) <= earlier.extent.first {
		if q.now() < earlier.until {
			return earlier.extendedTo(p.End), nil
		}
		validity = backlogValidity
	}

	stored, err := q.recoverPartition(ctx, p)
	if err != nil {
		return nil, err
	}
	if err := stored.loadHead(ctx); err != nil {
		return nil, err
	}
	stored.machine.Step(stored.now(), lease.Input{Kind: lease.Sweep})
	t := new(tally)
	t.take(stored.machine, stored.end)
	t.partial = stored.headIsFull() && stored.machine.Cursor() < stored.end
	t.until = min(t.until, q.now()+validity.Milliseconds())
	return t, nil
}

// recoverPartition builds the temporary machine of a partition from its journal.
func (q *storedQueue) recoverPartition(ctx context.Context, p *PartitionOverview) (*storedPartition, error) {
	cfg := q.rules.config()
	m := lease.New(cfg)
	if q.client.journalPartitions > 0 { // Otherwise the queue has no journal yet.
		var err error
		if m, err = q.client.inspectJournal(ctx, p.ID, cfg, q.rules.opts.Clock); err != nil {
			return nil, err
		}
	}
	return q.start(m, p), nil
}

// start ends the recovery of a temporary machine.
func (q *storedQueue) start(m *lease.Machine, p *PartitionOverview) *storedPartition {
	machineClock := newMachineClock(q.rules.opts.Clock)
	now := machineClock.now()
	end := max(p.End, m.Known()) // The journal is newer than p.
	m.Recovered(now)
	m.Step(now, lease.Input{Kind: lease.Gap, Upto: max(p.Start, p.Committed)})
	m.StartLoading()
	return &storedPartition{queue: q, id: p.ID, machine: m, machineClock: machineClock, end: end}
}

// now returns the time by which messages expire, in ms since the epoch.
func (q *storedQueue) now() int64 { return q.rules.opts.Clock.Now().UnixMilli() }

// liveSince returns the time before which all written messages have expired or precede the
// consumer's read_from. Times are ms since the epoch.
func (q *storedQueue) liveSince(now int64) int64 {
	cfg := q.rules.config()
	since := max(q.client.readFrom.Load(), cfg.ExpiredBefore)
	if cfg.Retention > 0 {
		since = max(since, now-cfg.Retention)
	}
	return since
}

// storedPartition is a read-only copy of a partition's state: a temporary machine that was recovered from
// the journal, and can load the first unfinished messages.
type storedPartition struct {
	machineClock
	queue               *storedQueue
	id                  int64
	machine             *lease.Machine
	headers             headerReader
	end                 int64 // offset after the partition's last message
	bytes, delayedBytes int
}

// loadHead loads messages until it has enough.
func (p *storedPartition) loadHead(ctx context.Context) error {
	var began time.Time
	since := millis(p.queue.liveSince(p.now()))
	enough := false
	err := p.queue.client.random(p.id).Since(ctx, p.machine.Cursor(), p.end, since, func(m *ydb.Message) bool {
		if began.IsZero() {
			began = time.Now() // The first response is used, however long it took.
		}
		p.loadOne(m)
		spent := p.headIsFull() || time.Since(began) > headTimeout
		enough = spent && p.machine.Oldest() != 0
		return !enough
	})
	if err == nil && !enough {
		p.machine.Step(p.now(), lease.Input{Kind: lease.Gap, Upto: p.end})
	}
	return err
}

// headIsFull reports whether a bound on the messages or bytes to load is reached.
func (p *storedPartition) headIsFull() bool {
	return p.bytes > headBytes || p.delayedBytes > headDelayedBytes || p.machine.Counts().Visible >= headMessages
}

func (p *storedPartition) loadOne(m *ydb.Message) {
	now := p.now()
	p.machine.Step(now, lease.Input{Kind: lease.Gap, Upto: m.Offset})
	delayed := p.machine.Counts().Delayed
	if m.Offset == p.machine.Cursor() {
		msg, _ := p.headers.message(p.queue.rules, p.id, m)
		p.machine.Step(now, lease.Input{Kind: lease.Load, Offset: m.Offset, Message: msg})
	}
	if p.machine.Counts().Delayed > delayed {
		p.delayedBytes += len(m.Data)
	} else {
		p.bytes += len(m.Data)
	}
}
