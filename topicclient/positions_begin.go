package topicclient

import (
	"context"
	"math"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	topicapi "sqsgate/internal/ydb"
)

// markPartition is the partition of the mark, a position which says that the first positions are stored. No topic has
// such a partition, and the number fits an application's column of 32 bits, whether that is signed or not.
const markPartition = math.MaxInt32

// maxConcurrentFirsts is how many first positions a Reader finds or stores at once. No partition is read until all are
// stored.
const maxConcurrentFirsts = 16

// beginning is what the assignments of a Reader share to store the first positions once.
type beginning struct {
	startAt time.Time     // ReaderOptions.StartAt
	turn    chan struct{} // has a token while a goroutine runs begin; guards done
	done    bool
}

// begin stores where the consumer begins in each partition that has no position, and then the mark. With the mark, a
// missing position means offset 0, so a commit above that reveals a restore, also in a partition that is newer than the
// backup.
func (r *Reader) begin(ctx context.Context, d *topicapi.Description) error {
	select {
	case r.beginning.turn <- struct{}{}:
		defer func() { <-r.beginning.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if r.beginning.done {
		return nil
	}

	mark, err := r.load(ctx, markPartition, r.topicID)
	if err == nil && mark.Next == 0 {
		err = r.storeFirstPositions(ctx, d, mark)
	}
	r.beginning.done = err == nil
	return err
}

// firstPosition replaces a missing position.
type firstPosition struct {
	missing   Position
	next      int64
	writtenAt time.Time
	// mayHaveLost means that the topic has removed messages below next that the consumer may have committed.
	mayHaveLost bool
}

// storeFirstPositions stores nothing unless all partitions pass their checks, because the database may be empty only
// until it is restored, and any row could make that restore fail.
func (r *Reader) storeFirstPositions(ctx context.Context, d *topicapi.Description, missingMark Position) error {
	firsts, err := r.findFirstPositions(ctx, d)
	if err != nil {
		return err
	}

	stores, storing := errgroup.WithContext(ctx)
	stores.SetLimit(maxConcurrentFirsts)
	for _, first := range firsts {
		stores.Go(func() error {
			stored, err := r.storeUnlessPresent(storing, first)
			if stored && first.mayHaveLost {
				r.warnOfExpiry(d.Partition(first.missing.Partition), 0)
			}
			return err
		})
	}
	if err := stores.Wait(); err != nil {
		return err
	}

	mark := firstPosition{missing: missingMark, next: 1, writtenAt: time.Now().Truncate(time.Millisecond)}
	_, err = r.storeUnlessPresent(ctx, mark)
	return err
}

// findFirstPositions returns the first positions that are above 0.
func (r *Reader) findFirstPositions(ctx context.Context, d *topicapi.Description) ([]firstPosition, error) {
	firsts := make([]firstPosition, len(d.Partitions))
	checks, ctx := errgroup.WithContext(ctx)
	checks.SetLimit(maxConcurrentFirsts)
	for i := range d.Partitions {
		checks.Go(func() (err error) {
			firsts[i], err = r.findFirstPosition(ctx, &d.Partitions[i], d.ReadFrom)
			return err
		})
	}
	if err := checks.Wait(); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(firsts, func(first firstPosition) bool { return first.next == 0 }), nil
}

// findFirstPosition returns the position of a new consumer with the start time readFrom, which may be zero. It returns
// the offset 0 if the partition has a position already.
func (r *Reader) findFirstPosition(
	ctx context.Context, p *topicapi.Partition, readFrom time.Time,
) (firstPosition, error) {
	unbound, err := r.load(ctx, p.ID, "")
	if err != nil || unbound.Next > 0 {
		return firstPosition{}, err
	}
	missing, err := r.load(ctx, p.ID, r.topicID)
	if err != nil || missing.Next > 0 {
		return firstPosition{}, err
	}

	// YDB can begin a consumer at a partition's start, and can raise its commit to the start.
	first := firstPosition{missing: missing, next: p.Start}
	advice := r.restoreAdvice(p, 0)
	if !readFrom.IsZero() {
		advice = r.startTimeAdvice(readFrom)
		first.next, err = topicapi.SourceOf(r.topics, r.topic, p.ID).FirstSince(ctx, p.Start, readFrom, p.End)
		if err != nil {
			return firstPosition{}, err
		}
	}

	switch {
	case first.next < p.Committed:
		return firstPosition{}, behindError(p, 0, advice)
	case first.next > p.Start:
		first.writtenAt = readFrom.Add(-time.Millisecond)
	default:
		first.writtenAt = afterRemovedMessages()
		first.mayHaveLost = p.Committed > 0 && !r.addedConsumer
	}
	return first, nil
}

// startTimeAdvice returns the remedy for a restored database that lacks the first positions. A seek removes the
// consumer's start time, so positions must take its place.
func (r *Reader) startTimeAdvice(readFrom time.Time) string {
	to := preciseStartTime(readFrom, r.beginning.startAt).UTC().Format(time.RFC3339Nano)
	const follow = ", and then call Follow, which also goes on without any messages that the topic has removed"
	return r.seekAdvice(to) + follow
}

// storeUnlessPresent reports whether it has stored the position. Another Reader that starts at the same time may be
// quicker.
func (r *Reader) storeUnlessPresent(ctx context.Context, first firstPosition) (stored bool, _ error) {
	to := first.missing
	to.Next = first.next
	to.WrittenAt = first.writtenAt
	storeErr := r.store(ctx, first.missing, to)
	if storeErr == nil {
		return true, nil
	}

	present, err := r.load(ctx, to.Partition, r.topicID)
	if err != nil || present.Next == 0 {
		return false, storeErr
	}
	return false, nil
}
