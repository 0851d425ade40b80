package consumer

import (
	"context"
	"fmt"
	"math"
	"slices"

	"sqsgate/consumer/lease"
)

// rankedPartition is the state of one partition during Rank. Partitions are processed concurrently.
type rankedPartition struct {
	search
	overview *PartitionOverview
	owner    *owner      // nil if the partition is not served here
	closed   withMachine // the state recovered from the journal, if the partition has no owner
	listed   map[lease.Hash]bool
	blockers []blocker // messages that may block FIFO groups: at first all, later the next batch to read
	err      error     // from the last attempt to list or read the blockers
}

func (p *rankedPartition) surveyOwner(ctx context.Context) {
	p.owner = p.enter(ctx, p.overview)
	if p.owner != nil {
		p.err = p.listBlockers(ctx)
	}
}

func (p *rankedPartition) surveyJournal(ctx context.Context) {
	p.closed, p.err = p.temporaryMachine(ctx, p.overview, p.From.Offset)
	if p.err == nil {
		p.err = p.listBlockers(ctx)
	}
}

func (p *rankedPartition) ask(ctx context.Context, ask func(m *lease.Machine, now int64)) error {
	if p.owner != nil {
		return p.owner.ask(ctx, ask)
	}
	return p.closed(ask)
}

// listBlockers asks the state machine for the messages that block FIFO groups, and their receive counts.
func (p *rankedPartition) listBlockers(ctx context.Context) error {
	id, end := p.overview.ID, p.overview.End
	for from := p.From.Offset; from < end; {
		var listed []blocker
		var next int64
		err := p.ask(ctx, func(m *lease.Machine, now int64) {
			var offsets []int64
			offsets, next = m.Candidates(now, from, end, PeekMessages, p.filter)
			for _, offset := range offsets {
				listed = append(listed, blocker{Position: Position{id, offset}, receives: m.Tries(offset), in: p})
			}
		})
		if err != nil {
			return err
		}

		p.blockers = append(p.blockers, listed...)
		from = next
	}
	return nil
}

// readBlockers reads p.blockers, and keeps those that still block a group. It sets timedOut if it cannot read them all.
func (p *rankedPartition) readBlockers(ctx, reads context.Context) error {
	var offsets []int64
	for _, b := range p.blockers {
		offsets = append(offsets, b.Offset)
	}

	// Read the message with the highest receive count first, so that large messages at lower offsets cannot use up the
	// search's limits.
	runs := [][]int64{offsets}
	if offsets[0] != slices.Min(offsets) {
		runs = [][]int64{offsets[:1], offsets[1:]}
	}

	for _, run := range runs {
		slices.Sort(run)
		read, err := p.read(reads, p.overview.ID, run, math.MaxInt64, 0)
		if err != nil {
			return err
		}
		if err := p.keepBlocking(ctx, read.candidates); err != nil {
			return err
		}

		if read.next <= run[len(run)-1] {
			p.timedOut = true
			break
		}
	}
	return nil
}

func (p *rankedPartition) keepBlocking(ctx context.Context, candidates []candidate) error {
	return p.ask(ctx, func(m *lease.Machine, now int64) {
		for _, c := range candidates {
			status, ok := m.Peek(now, c.message, p.filter)
			if ok && !p.listed[c.message.Group] {
				c.Status = status
				p.listed[c.message.Group] = true
				p.found = append(p.found, c.Peeked)
			}
		}
	})
}

func (p *rankedPartition) endBatch() {
	p.blockers = nil
	p.found = nil
	p.messages = 0
	p.bytes = 0
}

func (p *rankedPartition) failure() error {
	return fmt.Errorf("reading partition %d of %s: %w", p.overview.ID, p.stored.rules.Topic, p.err)
}
