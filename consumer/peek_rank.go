package consumer

import (
	"cmp"
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/consumer/lease"
)

const (
	// rankedOwners is how many open partitions Consumer.Rank queries or reads concurrently.
	rankedOwners = 32
	// firstRankedBatch is how many messages Rank reads first. It is small, so that the messages with the highest receive
	// counts are found even if they use up the search's limits.
	firstRankedBatch = 16
)

// Rank returns the messages that block FIFO groups, highest receive count first. The counts are in memory, so it reads
// only the messages that it returns or filters out by their contents.
//
// With countOnly, it reads no messages. The results then have only a position and a receive count, and may not match the
// request. A queue that is not open ignores countOnly, because a second call would have to recover its journal again.
//
// Found.Next is r.From if groups were left out. complete is false if a limit was reached, in which case those groups may
// have higher receive counts. Rank ignores r.State, r.Blocking and r.Newest. Otherwise it is like Search.
// A pause ranks like a receive, and with countOnly it is reported as one.
func (c *Consumer) Rank(ctx context.Context, spec Spec, r PeekRequest, countOnly bool) (found Found, complete bool, err error) {
	r.State = 0
	r.Blocking = true
	k := &ranking{search: c.newSearch(&spec, r)}
	countOnly = countOnly && k.open != nil

	err = k.survey(ctx)
	if err == nil && !countOnly {
		err = k.readTop(ctx)
	}
	if err != nil {
		return Found{}, false, searchError(err)
	}

	if countOnly {
		for _, b := range k.take(r.Max) {
			k.found = append(k.found, Peeked{Position: b.Position, Receives: b.receives})
		}
	}

	found = Found{Messages: k.found[:min(len(k.found), r.Max)], Scanned: k.messages, Counted: countOnly}
	if k.incomplete || len(k.blockers) > 0 || len(k.found) > r.Max {
		found.Next = &r.From
	}
	return found, !k.incomplete, nil
}

type ranking struct {
	*search
	blockers   []blocker // messages that may block FIFO groups and are still unread, highest receive count first
	incomplete bool
}

// blocker is a message that may block a group.
type blocker struct {
	Position
	receives uint32
	in       *rankedPartition
}

// survey collects the messages that may block FIFO groups from all partitions. It omits the partitions that fail or are
// slow, and returns an error if that is true of every partition.
func (k *ranking) survey(ctx context.Context) error {
	parts, err := k.selectPartitions(ctx)
	if err != nil {
		return err
	}

	wait := firstReadTime
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)*2/3) // Leave a third of the time for reading the messages.
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()

	eachPartition(parts, rankedOwners, func(p *rankedPartition) { p.surveyOwner(ctx) })

	closed := slices.DeleteFunc(slices.Clone(parts), func(p *rankedPartition) bool { return p.owner != nil })
	if len(closed) > 0 {
		if err := k.describeJournal(ctx); err != nil {
			return err
		}
	}
	eachPartition(closed, ConcurrentSearches, func(p *rankedPartition) { p.surveyJournal(ctx) })

	return k.collect(parts)
}

// selectPartitions returns the requested partitions that have pending messages.
func (k *ranking) selectPartitions(ctx context.Context) (parts []*rankedPartition, err error) {
	if err := k.describe(ctx); err != nil {
		return nil, err
	}

	for _, overview := range k.partitions {
		if at, ok := k.startIn(overview); ok {
			p := &rankedPartition{search: *k.search, overview: overview, listed: make(map[lease.Hash]bool)}
			p.From = Position{Partition: at.Partition, Offset: max(at.Offset, overview.Start)}
			parts = append(parts, p)
		}
	}
	return parts, nil
}

// collect merges the partitions' blocking messages, and sorts them by receive count.
func (k *ranking) collect(parts []*rankedPartition) error {
	var err error
	failed := 0
	for _, p := range parts {
		if p.err != nil {
			failed++
			err = p.failure()
			continue
		}
		k.blockers = append(k.blockers, p.blockers...)
		p.blockers = nil
	}
	if failed == len(parts) {
		return err
	}

	k.incomplete = failed > 0
	slices.SortFunc(k.blockers, func(a, b blocker) int {
		return cmp.Or(cmp.Compare(b.receives, a.receives), comparePositions(a.Position, b.Position))
	})
	return nil
}

// take removes the blocking messages with the highest receive counts from k.blockers, and returns them.
func (k *ranking) take(maxMessages int) []blocker {
	taken := k.blockers[:min(maxMessages, len(k.blockers))]
	k.blockers = k.blockers[len(taken):]
	return taken
}

// readTop reads the messages that block FIFO groups, highest receive count first, until it has enough results. Some messages
// may not match, or be deleted by the time they are read.
func (k *ranking) readTop(ctx context.Context) error {
	reads, cancel := k.extendPage(ctx)
	defer cancel()

	k.ends = time.Now().Add(k.period)
	byContents := k.Matcher != nil || k.Since != 0 || k.Until != 0
	for batch := firstRankedBatch; len(k.found) < k.Max && len(k.blockers) > 0; batch = min(4*batch, PeekMessages) {
		if k.exhausted() {
			k.incomplete = true
			break
		}

		maxMessages := batch
		if !byContents {
			maxMessages = min(batch, k.Max-len(k.found))
		}
		if err := k.readBatch(ctx, reads, k.take(maxMessages)); err != nil {
			return err
		}
	}

	slices.SortFunc(k.found, func(a, b Peeked) int {
		return cmp.Or(cmp.Compare(b.Receives+b.Pauses, a.Receives+a.Pauses), comparePositions(a.Position, b.Position))
	})
	return nil
}

// readBatch reads a batch of blocking messages, from all their partitions concurrently. The second context bounds the reads
// of the topic.
func (k *ranking) readBatch(ctx, reads context.Context, batch []blocker) error {
	var parts []*rankedPartition
	for _, b := range batch {
		if len(b.in.blockers) == 0 {
			parts = append(parts, b.in)
		}
		b.in.blockers = append(b.in.blockers, b)
	}

	eachPartition(parts, rankedOwners, func(p *rankedPartition) {
		p.Share = k.Share * len(parts)
		p.ends = k.ends
		p.err = p.readBlockers(ctx, reads)
	})

	for _, p := range parts {
		if p.err != nil {
			return p.failure()
		}
		k.found = append(k.found, p.found...)
		k.messages += p.messages
		k.bytes += p.bytes
		k.timedOut = k.timedOut || p.timedOut
		p.endBatch()
	}
	k.incomplete = k.incomplete || k.timedOut
	return nil
}

func eachPartition(parts []*rankedPartition, atOnce int, visit func(*rankedPartition)) {
	var visits errgroup.Group
	visits.SetLimit(atOnce)
	for _, p := range parts {
		visits.Go(func() error {
			visit(p)
			return nil
		})
	}
	_ = visits.Wait() // No visit returns an error.
}

func comparePositions(a, b Position) int {
	return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Offset, b.Offset))
}
