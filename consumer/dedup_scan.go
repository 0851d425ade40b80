package consumer

import (
	"context"
	"time"

	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
)

// idScan adds the IDs of one partition's unloaded messages to the window, in offset order. It is not safe
// for concurrent use.
type idScan struct {
	window    *window
	partition int64
	since     int64 // older IDs have expired, ms
	duplicate func(offset int64) bool
	ancestors ancestorFunc
	headers   headerReader

	// holding means that IDs wait in held until finish, as they do from the first suspect on.
	holding  bool
	held     []lease.BacklogID
	suspects []suspect
}

// newScan returns a scan that skips the messages which are known as duplicates.
func (w *window) newScan(partition int64, ancestorsOf ancestorFunc, duplicate func(offset int64) bool) *idScan {
	return &idScan{
		window:    w,
		partition: partition,
		since:     time.Now().Add(-deduplicationWindow).UnixMilli(),
		duplicate: duplicate,
		ancestors: ancestorsOf,
	}
}

// neverDuplicate is the duplicate test for messages that were never loaded: none is a known duplicate.
func neverDuplicate(int64) bool { return false }

// read takes the ID of a message of the log.
func (s *idScan) read(m *ydb.Message) {
	w := s.window
	id := placedID{s.headers.deduplicationKey(w.rules, m), s.partition, m.WriteTime, m.Offset}
	if id.key == (lease.Hash{}) || s.duplicate(m.Offset) {
		return
	}
	spans := uncheckedSpans(checkedOf(m), s.partition, m.Offset, s.ancestors, w.coverage.markOf)
	if len(spans) > 0 {
		s.suspects = append(s.suspects, suspect{id, spans})
		s.holding = true
	}
	s.add(lease.BacklogID{Hash: id.key, Offset: id.offset, Time: id.at})
}

// add takes an ID.
func (s *idScan) add(id lease.BacklogID) {
	switch {
	case id.Time <= s.since:
	case s.holding:
		s.held = append(s.held, id)
	default:
		s.window.add(id.Hash, id.Time, s.partition, id.Offset)
	}
}

// finish adds the held IDs, except those of late copies.
func (s *idScan) finish(ctx context.Context) error {
	originals, err := s.window.findOriginals(ctx, s.suspects)
	if err != nil {
		return err
	}
	for _, id := range s.held {
		if _, late := originals[position{s.partition, id.Offset}]; late {
			s.window.of(id.Hash).retract(id.Hash, id.Time, s.partition, id.Offset)
		} else {
			s.window.add(id.Hash, id.Time, s.partition, id.Offset)
		}
	}
	return nil
}
