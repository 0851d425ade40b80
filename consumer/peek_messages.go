package consumer

import (
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer/lease"
)

const (
	// peekMessages, peekBytes and peekTime bound what one Peek reads, and for how long it goes on.
	// Each is checked after some progress, so that paging always ends.
	peekMessages = 20_000
	peekBytes    = 16 << 20
	peekTime     = 2 * time.Second
)

// ErrNoPartition means that the topic does not have the partition of a PeekRequest.
var ErrNoPartition = errors.New("partition does not exist")

// Position is a place in the order of Peek: by partition, then by offset. A child's ID is above its
// parent's, so this order keeps that of a message group across splits.
type Position struct{ Partition, Offset int64 }

// PeekRequest selects messages for Peek.
type PeekRequest struct {
	From Position
	// OnePartition ends the search at the end of From.Partition.
	OnePartition bool
	State        lease.State // 0 = any
	Group        string      // "" = any
	// Blocking selects the first message of each FIFO group that cannot deliver one.
	Blocking bool
	Max      int
}

// Peeked is an unfinished message.
type Peeked struct {
	Position
	lease.Status
	Written time.Time // when the log accepted it
	Record  codec.Record
}

// Peek returns unfinished messages in order of position, and the position at which the search
// continues, or nil after the last message. The search is bounded, so it may find few messages or
// none before the end. Like Counts, it may show a change whose journal append is still in flight.
//
// Peek changes nothing, and neither opens the queue nor keeps it open. It asks the owners of the
// partitions that are served here, and replays the journals of the others. The errors are
// ErrNoPartition, ErrQueueGone and ErrUnavailable.
func (c *Consumer) Peek(ctx context.Context, spec Spec, r PeekRequest) ([]Peeked, *Position, error) {
	s := &search{PeekRequest: r, stored: c.newStoredQueue(&spec), ends: time.Now().Add(peekTime)}
	s.open, _ = c.lookUp(&spec)
	s.filter = lease.Filter{State: r.State, Blocking: r.Blocking}
	if r.Group != "" {
		s.filter.Group = md5.Sum([]byte(r.Group))
	}
	next, err := s.run(ctx)
	switch {
	case err == nil:
		return s.found, next, nil
	case isGone(err):
		return nil, nil, ErrQueueGone
	case errors.Is(err, ErrNoPartition):
		return nil, nil, err
	}
	return nil, nil, fmt.Errorf("%w: %w", ErrUnavailable, err)
}

// search is the state of one Peek.
type search struct {
	PeekRequest
	filter lease.Filter
	open   *Queue // nil if the queue is not open here
	stored *storedQueue
	found  []Peeked
	full   bool // there is a match beyond Max
	// messages and bytes count what was read.
	messages, bytes int
	ends            time.Time
}

// exhausted reports whether the search has reached one of its bounds.
func (s *search) exhausted() bool {
	return s.full || s.messages >= peekMessages || s.bytes >= peekBytes || time.Now().After(s.ends)
}

func (s *search) run(ctx context.Context) (*Position, error) {
	partitions, err := s.stored.client.offsets(ctx)
	if err != nil {
		return nil, err
	}
	if s.OnePartition && partitions[s.From.Partition] == nil {
		return nil, ErrNoPartition
	}
	begun := false
	for _, id := range slices.Sorted(maps.Keys(partitions)) {
		p, at := partitions[id], Position{Partition: id}
		if id == s.From.Partition {
			at = s.From
		}
		if id < s.From.Partition || s.OnePartition && id > s.From.Partition || p.uncommitted() == 0 || at.Offset >= p.End {
			continue
		}
		if begun && s.exhausted() {
			return &at, nil
		}
		begun = true
		if at.Offset, err = s.partition(ctx, p, max(at.Offset, p.Start)); err != nil {
			return nil, fmt.Errorf("reading partition %d of %s: %w", id, s.stored.rules.Topic, err)
		}
		if at.Offset < p.End {
			return &at, nil
		}
	}
	return nil, nil
}

// partition searches a partition from an offset, and returns the offset at which it stopped.
func (s *search) partition(ctx context.Context, p *PartitionOverview, from int64) (int64, error) {
	with, err := s.machineOf(ctx, p, from)
	if err != nil {
		return 0, err
	}
	if ends := time.Now().Add(peekTime / 2); ends.After(s.ends) {
		s.ends = ends // Otherwise a slow replay would leave time for only one message in each page.
	}
	listed := make(map[lease.Hash]bool) // blocked groups
	for batch := s.Max - len(s.found) + 1; ; batch = min(4*batch, peekMessages) {
		var offsets []int64
		var next int64
		err := with(func(m *lease.Machine, now int64) { offsets, next = m.Candidates(now, from, p.End, batch, s.filter) })
		if err != nil {
			return 0, err
		}
		read, err := s.read(ctx, p.ID, offsets, next)
		if err != nil {
			return 0, err
		}
		from = read.next
		var cursor, since int64
		err = with(func(m *lease.Machine, now int64) {
			cursor, since = m.Cursor(), s.stored.liveSince(now)
			for _, c := range read.candidates {
				status, ok := m.Peek(now, c.message, s.filter)
				if !ok || s.Blocking && listed[c.message.Group] {
					continue
				}
				if len(s.found) == s.Max {
					from, s.full = c.Offset, true
					return
				}
				c.Status, listed[c.message.Group] = status, true
				s.found = append(s.found, c.Peeked)
			}
		})
		if err != nil {
			return 0, err
		}
		if !s.full && from >= cursor && from < p.End && read.lastWritten != 0 && read.lastWritten < since {
			// Skip the rest of an expired backlog instead of reading it.
			if from, err = firstSince(ctx, s.stored.client.source(p.ID), from, since); err != nil {
				return 0, err
			}
		}
		if from >= p.End || s.exhausted() {
			return from, nil
		}
	}
}

// withMachine calls ask with the lease machine of a partition and its time, in ms.
type withMachine func(ask func(m *lease.Machine, now int64)) error

// machineOf gives access to the machine of the partition's owner, or else to a temporary one.
func (s *search) machineOf(ctx context.Context, p *PartitionOverview, from int64) (withMachine, error) {
	if s.open != nil {
		for _, o := range s.open.assignment.serving() {
			if o.partition == p.ID {
				awaitLoad(ctx, []*owner{o})
				return func(ask func(*lease.Machine, int64)) error { return o.ask(ctx, ask) }, nil
			}
		}
	}
	if s.stored.client.journalPartitions == 0 {
		if err := s.stored.describeJournal(ctx); err != nil {
			return nil, err
		}
	}
	head, err := s.stored.replay(ctx, p)
	if err != nil {
		return nil, err
	}
	// Only loading finds the duplicates of a FIFO queue and links its groups. It starts at the
	// cursor, so it is of no use to a page that is far from there.
	if cursor := head.machine.Cursor(); s.stored.rules.FIFO && (s.Blocking || from < cursor+headMessages) {
		if !s.Blocking {
			head.end = min(head.end, max(from, cursor)+2*int64(s.Max))
		}
		err = head.loadHead(ctx)
	}
	return func(ask func(*lease.Machine, int64)) error {
		ask(head.machine, head.now())
		return nil
	}, err
}

// ask runs a function on the owner's machine between two steps. After an error the function may
// still run, so the caller must not use its variables.
func (o *owner) ask(ctx context.Context, ask func(m *lease.Machine, now int64)) error {
	if !o.inspect(func(ep *epoch) { ask(ep.machine, ep.now()) }).wait(ctx) {
		return errors.New("its owner has stopped or does not respond")
	}
	return nil
}
