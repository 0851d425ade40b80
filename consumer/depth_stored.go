package consumer

import (
	"context"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
)

// A queue that is not open here is counted with temporary lease machines: each replays the journal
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
)

// summarizeStored counts the messages of a queue that was never started.
func (q *Queue) summarizeStored(ctx context.Context, partitions map[int64]*PartitionOverview) (summary, error) {
	s := q.newSummary()
	s.stored, s.until = true, s.taken.Add(storedValidity).UnixMilli()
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
	if err := q.describeJournal(ctx); err != nil {
		return summary{}, err
	}
	var mu sync.Mutex
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(storedReaders)
	for _, p := range unfinished {
		g.Go(func() error {
			t, err := q.countStored(ctx, p)
			if err != nil {
				return fmt.Errorf("counting partition %d of %s: %w", p.ID, q.spec.Topic, err)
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

// describeJournal learns how many partitions the journal of a queue that was never started has.
func (q *Queue) describeJournal(ctx context.Context) error {
	described, err := q.journals.Describe(ctx, q.client.journalTopic)
	if err != nil {
		return fmt.Errorf("describing journal %s: %w", q.client.journalTopic, err)
	}
	q.client.journalPartitions = int64(len(described.GetPartitions()))
	return nil
}

// countStored counts the messages of one partition.
func (q *Queue) countStored(ctx context.Context, p *PartitionOverview) (*tally, error) {
	head, err := q.replayStored(ctx, p)
	if err != nil {
		return nil, err
	}
	if err := head.loadHead(ctx); err != nil {
		return nil, err
	}
	head.machine.Step(head.now(), lease.Input{Kind: lease.Sweep})
	t := new(tally)
	t.take(head.machine, head.end)
	return t, nil
}

// replayStored builds the temporary machine of a partition from its journal.
func (q *Queue) replayStored(ctx context.Context, p *PartitionOverview) (*headReader, error) {
	cfg := q.rules.config()
	m := lease.New(cfg)
	if q.client.journalPartitions > 0 { // Otherwise the queue has no journal yet.
		var err error
		if m, err = q.client.inspectJournal(ctx, p.ID, cfg); err != nil {
			return nil, err
		}
	}
	now := time.Now().UnixMilli()
	end := max(p.End, m.Known()) // The journal is newer than p.
	m.Replayed(now)
	m.Step(now, lease.Input{Kind: lease.Gap, Upto: max(p.Start, p.Committed)})
	m.StartLoading()
	return &headReader{epoch: epoch{parts: q.parts, machine: m, source: q.client.source(p.ID), clock: now}, end: end}, nil
}

// liveSince returns the time before which all written messages have expired or precede the
// consumer's read_from. Times are ms since the epoch.
func (p *parts) liveSince(now int64) int64 {
	cfg := p.rules.config()
	since := max(p.client.readFrom.Load(), cfg.ExpiredBefore)
	if cfg.Retention > 0 {
		since = max(since, now-cfg.Retention)
	}
	return since
}

// headReader loads the first unfinished messages of a partition into a temporary machine. Its
// epoch has no owner and no journal.
type headReader struct {
	epoch
	end                 int64 // offset after the partition's last message
	bytes, delayedBytes int
}

// loadHead loads messages until it has enough.
func (h *headReader) loadHead(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	began, enough := time.Now(), false
	err := h.source.Since(ctx, h.machine.Cursor(), millis(h.liveSince(h.now())), h.end, func(m *ydb.Message) {
		if enough {
			return
		}
		h.loadOne(m)
		spent := h.bytes > headBytes || h.delayedBytes > headDelayedBytes || time.Since(began) > headTimeout
		full := h.machine.Counts().Visible >= headMessages
		if enough = (spent || full) && h.machine.Oldest() != 0; enough {
			cancel()
		}
	})
	if enough {
		return nil // The error is that of the cancellation.
	}
	if err == nil {
		h.machine.Step(h.now(), lease.Input{Kind: lease.Gap, Upto: h.end})
	}
	return err
}

func (h *headReader) loadOne(m *ydb.Message) {
	now := h.now()
	h.machine.Step(now, lease.Input{Kind: lease.Gap, Upto: m.Offset})
	delayed := h.machine.Counts().Delayed
	if m.Offset == h.machine.Cursor() {
		h.machine.Step(now, lease.Input{Kind: lease.Load, Offset: m.Offset, Message: h.message(m)})
	}
	if h.machine.Counts().Delayed > delayed {
		h.delayedBytes += len(m.Data)
	} else {
		h.bytes += len(m.Data)
	}
}
