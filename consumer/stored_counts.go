package consumer

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
)

// This file counts the messages of a queue that is not open. It reads only the partitions whose cached counts are outdated.

const (
	// storedReaders is how many partitions of a queue are counted at a time for monitoring.
	storedReaders = 4
	// storedValidity is how long a partition's counts are reused while its offsets do not change. They expire because they
	// may have missed the last requests at the gateway that owned the queue before.
	storedValidity = 5 * time.Minute
	// backlogValidity replaces storedValidity for a backlog that has not advanced between two counts, because each count
	// reads a whole storage blob.
	backlogValidity = time.Hour
	// recountPause is the minimum time between two backlog reads for clients' counts. Clients can poll at any rate,
	// and the cached counts may constantly be outdated by expiry, ending delays or another application's commits.
	recountPause = time.Minute
)

// summarize counts the messages of the queue. earlier holds the previous counts, by partition.
func (q *storedQueue) summarize(ctx context.Context, partitions map[int64]*PartitionOverview, earlier map[int64]*partitionCount) (summary, error) {
	s := newSummary(q.rules)
	s.stored = true
	s.spared = q.rules.SparesReads
	s.until = q.now() + storedValidity.Milliseconds()
	s.committed = sumCommitted(partitions)

	var unknown []*PartitionOverview
	for id, p := range partitions {
		t := earlier[id].updatedTo(p, q.now())
		switch {
		case p.uncommitted() == 0:
			s.extents[id] = extent{p.End, p.End}
		case t != nil && (q.forClient || s.spared || !t.lacksAge()):
			s.addPartition(id, t)
		default:
			unknown = append(unknown, p)
		}
	}
	if len(unknown) == 0 {
		return s, nil
	}

	if q.givenOffsets { // Reading also needs the consumer's read_from and the sizes of the messages.
		if err := q.client.checkExists(ctx); err != nil {
			return summary{}, err
		}
	}
	if err := q.describeJournal(ctx, partitions); err != nil {
		return summary{}, err
	}

	countEach := q.countAll
	if q.forClient {
		countEach = q.countInTime
	}
	partitionCounts, err := countEach(ctx, unknown, earlier)
	if err != nil {
		return summary{}, err
	}

	for i, p := range unknown {
		if partitionCounts[i] == nil {
			s.addEstimate(p.ID, p)
		} else {
			s.addPartition(p.ID, partitionCounts[i])
		}
	}
	return s, nil
}

// countAll returns a count for each of the partitions, or the first error.
func (q *storedQueue) countAll(ctx context.Context, partitions []*PartitionOverview, earlier map[int64]*partitionCount) ([]*partitionCount, error) {
	partitionCounts := make([]*partitionCount, len(partitions))
	readers, ctx := errgroup.WithContext(ctx)
	readers.SetLimit(storedReaders)
	for i, p := range partitions {
		readers.Go(func() (err error) {
			if partitionCounts[i], err = q.count(ctx, p, earlier[p.ID]); err != nil {
				return fmt.Errorf("counting partition %d of %s: %w", p.ID, q.rules.Topic, err)
			}
			return nil
		})
	}
	return partitionCounts, readers.Wait()
}

// countInTime is like countAll, but has a time limit. A partition that is not reached in time gets nil, and an unreadable
// partition gets an estimate. It fails only if the queue is gone.
func (q *storedQueue) countInTime(ctx context.Context, partitions []*PartitionOverview, earlier map[int64]*partitionCount) ([]*partitionCount, error) {
	began := time.Now()
	ctx, cancel := withClientTimeout(ctx)
	defer cancel()

	partitionCounts := make([]*partitionCount, len(partitions))
	var readers errgroup.Group
	readers.SetLimit(clientReaders)
	for i, p := range partitions {
		readers.Go(func() (err error) {
			if time.Since(began) > clientPatience {
				return nil
			}

			partitionCounts[i], err = q.count(ctx, p, earlier[p.ID])
			if err == nil || isGone(err) {
				return err
			}

			q.rules.opts.Logger.LogAttrs(ctx, slog.LevelDebug, "cannot read a partition for a count; its unread messages count as visible",
				slog.String("topic", q.rules.Topic), slog.Int64("partition", p.ID), slog.Any("error", err))
			partitionCounts[i] = q.estimate(p, partitionCounts[i])
			return nil
		})
	}
	return partitionCounts, readers.Wait()
}

// estimate returns approximate counts for a partition that could not be read. t holds what was counted before the failure.
// If t is nil, all uncommitted messages count as visible. The result is reused for recountPause, because a failed read
// uses up read quota too.
func (q *storedQueue) estimate(p *PartitionOverview, t *partitionCount) *partitionCount {
	if t == nil {
		t = &partitionCount{counts: Counts{Visible: p.uncommitted()}, extent: extent{p.firstUncommitted(), p.End}}
	}

	t.partial = true
	t.pauseEnds = q.now() + recountPause.Milliseconds()
	t.until = t.pauseEnds
	return t
}

// count reads and counts the messages of one partition. earlier holds its previous counts, or is nil. If the journal is
// readable but the topic is not, count returns both the error and the counts so far.
func (q *storedQueue) count(ctx context.Context, p *PartitionOverview, earlier *partitionCount) (*partitionCount, error) {
	stored, err := q.recoverPartition(ctx, p)
	if err != nil {
		return nil, err
	}

	if q.rules.SparesReads && !stored.isSmallRead(&p.described, earlier) {
		return stored.countUnread(&p.described), nil
	}

	t, err := stored.loadAndCount(ctx)
	if err != nil {
		return t, err
	}

	t.partial = stored.headIsFull() && stored.machine.Cursor() < stored.end
	if t.lacksAge() { // All messages read were for other queues, so the counted messages were written later.
		t.oldest = stored.lastCopy
	}

	validity := storedValidity
	if earlier != nil && earlier.partial && p.firstUncommitted() <= earlier.extent.first {
		validity = backlogValidity
	}
	t.until = min(t.until, q.now()+validity.Milliseconds())

	if stored.machine.Cursor() >= stored.end {
		t.read = completeRead{end: stored.end, bytes: int64(stored.bytes + stored.delayedBytes), at: millis(q.now())}
	}
	if q.rules.SparesReads {
		t.pauseEnds = q.now() + smallReadPause.Milliseconds()
	}

	isBacklog := stored.machine.Cursor() < stored.end || stored.bytes+stored.delayedBytes > headBytes
	if isBacklog && q.forClient {
		t.pauseEnds = q.now() + recountPause.Milliseconds()
		t.until = max(t.until, t.pauseEnds)
	}
	return t, nil
}

// countUnread counts the partition from its journal and its offsets. Only the time of its last write can show that
// messages have expired or precede read_from.
func (p *storedPartition) countUnread(described *ydb.Partition) *partitionCount {
	moves := p.moves()
	if moves == 0 && described.NewestWrite(millis(p.now())).UnixMilli() < p.queue.liveSince(p.now()) {
		p.machine.Step(p.now(), lease.Input{Kind: lease.Sweep, Upto: p.end})
	}

	t := &partitionCount{hasMoves: moves > 0, partial: true}
	t.take(p.machine, p.end)
	t.until = min(t.until, p.now()+storedValidity.Milliseconds())
	return t
}

// loadAndCount loads the first messages and counts the partition. After an error, it counts what is known.
func (p *storedPartition) loadAndCount(ctx context.Context) (*partitionCount, error) {
	moves := p.moves()
	err := p.loadHead(ctx)
	p.machine.Step(p.now(), lease.Input{Kind: lease.Sweep})

	t := &partitionCount{hasMoves: moves > 0}
	t.take(p.machine, p.end)

	// Loading skips what is past the retention period, but a message that is being moved does not expire.
	if skipped := moves - p.moves(); skipped > 0 {
		t.counts.InFlight += skipped
		t.oldest = p.queue.liveSince(p.now())
	}
	return t, err
}

// updatedTo adjusts cached counts to the partition's current offsets. It returns nil if the partition must be read again.
// t may be nil, and now is in ms since the epoch.
func (t *partitionCount) updatedTo(p *PartitionOverview, now int64) *partitionCount {
	if t == nil || now >= t.until {
		return nil
	}

	updated := t.extendedTo(p.End)
	removed := max(0, p.firstUncommitted()-t.extent.first)
	if removed == 0 && (t.partial || p.End <= t.extent.end) {
		return updated
	}

	// Until recountPause ends, estimate the effect of other changes instead of reading the partition. Removed messages can
	// be subtracted only if all counted messages were visible.
	allVisible := t.counts.Visible == t.extent.end-t.extent.first
	if now >= t.pauseEnds || (removed > 0 && !allVisible) {
		return nil
	}
	updated.counts.Visible -= removed
	updated.extent.first += removed
	updated.until = t.pauseEnds
	return updated
}

// lacksAge reports whether messages were counted, but none of them was read.
func (t *partitionCount) lacksAge() bool { return t.oldest == 0 && t.counts != Counts{} }

func sumCommitted(partitions map[int64]*PartitionOverview) (sum int64) {
	for _, p := range partitions {
		sum += p.Committed
	}
	return sum
}
