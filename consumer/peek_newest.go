package consumer

import (
	"context"
	"fmt"
	"math"
	"slices"

	"sqsgate/consumer/lease"
)

// strideMessages is about the most messages that one step of a backward search reads.
const strideMessages = 1024

// backwards searches a partition from newest to oldest. A log can only be read forwards, so it scans successively earlier
// offset ranges, called strides. A stride that exceeds the search's limits is discarded. The first stride has a single
// message, so every search that can read makes progress.
func (s *search) backwards(ctx context.Context, part *PartitionOverview) (*Position, error) {
	first, end := part.first(s.State), min(s.From.Offset, part.End)
	maxMessages := s.Max
	if end <= first {
		return nil, nil
	}

	with, err := s.machineOf(ctx, part, end)
	if err != nil {
		return nil, fmt.Errorf("reading partition %d of %s: %w", part.ID, s.stored.rules.Topic, err)
	}
	var since int64
	if err := with(func(_ *lease.Machine, now int64) { since = max(s.Since, s.stored.liveSince(now)) }); err != nil {
		return nil, err
	}

	// scan must return all matches of an offset range, because the newest come last. The caller's limit applies at the end.
	log := s.log
	var found []Peeked
	s.Max = PeekMessages
	stride := int64(1)
	for end > first && len(found) < maxMessages && s.horizon >= since {
		if stride > 1 && s.exhausted() {
			break
		}

		from := max(first, end-stride)
		horizon := s.horizon
		messages := s.messages
		s.found = nil
		s.log = log.Backwards(end, s.Share)
		stopped, err := s.scan(ctx, with, part.ID, from, end)
		if err != nil {
			return nil, fmt.Errorf("reading partition %d of %s: %w", part.ID, s.stored.rules.Topic, err)
		}
		if stopped < end {
			s.horizon = horizon
			break
		}

		slices.Reverse(s.found)
		found = append(found, s.found...)
		end = from

		// If the newest message was written after Until, seek to that time instead of scanning back to it.
		firstHorizon := horizon == math.MaxInt64 && s.horizon != horizon
		tooLate := s.Until != 0 && s.horizon > s.Until
		if firstHorizon && tooLate {
			s.log = log
			if end, err = s.endAt(ctx, first, end); err != nil {
				return nil, fmt.Errorf("reading partition %d of %s: %w", part.ID, s.stored.rules.Topic, err)
			}
		}

		if s.messages-messages < strideMessages/2 {
			stride *= 2
		}
		if len(found) == s.messages { // Every message has matched, so read no more than are missing.
			stride = min(stride, int64(maxMessages-len(found)))
		}
	}

	// The next page begins with the first match that exceeds the limit.
	s.found = found
	if len(found) > maxMessages {
		s.found = found[:maxMessages]
		end = found[maxMessages].Offset + 1
		s.horizon = slices.MinFunc(s.found, func(a, b Peeked) int { return a.Written.Compare(b.Written) }).Written.UnixMilli()
	}
	if end <= first || s.horizon < since {
		return nil, nil
	}
	return &Position{part.ID, end}, nil
}

// endAt returns the offset in [first, end] from which messages were written after Until. If the result page runs out of
// time, it returns end.
func (s *search) endAt(ctx context.Context, first, end int64) (int64, error) {
	offset, complete, err := s.seek(ctx, s.log, first, end, s.Until+1)
	if !complete {
		return end, err
	}
	return offset, nil
}
