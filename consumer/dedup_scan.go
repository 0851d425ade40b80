package consumer

import (
	"context"
	"slices"
	"time"

	"sqsgate/codec"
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
	holding bool
	held    []scannedID
}

// scannedID is the ID of a message, and how far its sender had checked the log.
type scannedID struct {
	placedID
	checked codec.Checked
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
	key := s.headers.deduplicationKey(s.window.rules, m)
	if key != (lease.Hash{}) && !s.duplicate(m.Offset) {
		s.window.coverage.of(s.partition).noteScanned(m.Offset)
		s.take(scannedID{placedID{key, s.partition, m.WriteTime, m.Offset}, checkedOf(m)})
	}
}

// add takes a journaled ID, which is never that of a late copy.
func (s *idScan) add(id lease.BacklogID) {
	s.take(scannedID{placedID: placedID{id.Hash, s.partition, id.Time, id.Offset}})
}

// take adds an ID to the window, or holds it.
func (s *idScan) take(id scannedID) {
	if id.at <= s.since {
		return
	}
	s.window.marksMu.RLock()
	defer s.window.marksMu.RUnlock()
	if s.holding || len(s.spans(id)) > 0 {
		s.holding = true
		s.held = append(s.held, id)
		return
	}
	s.window.add(id.key, id.at, id.partition, id.offset)
}

// spans returns the purged messages that a message may be a late copy of.
func (s *idScan) spans(id scannedID) []span {
	return uncheckedSpans(id.checked, id.partition, id.offset, s.ancestors, s.window.coverage.markOf)
}

// finish adds the held IDs, except those of late copies.
func (s *idScan) finish(ctx context.Context) error {
	var suspects []suspect
	var originals map[position]position
	for {
		current, released := s.release(suspects, originals)
		if released {
			return nil
		}
		suspects = current
		var err error
		originals, err = s.window.findOriginals(ctx, suspects)
		if err != nil {
			return err
		}
	}
}

// release returns the suspects among the held IDs, which every purge can change. If they are those that were
// looked up, it passes the held IDs to the window.
func (s *idScan) release(lookedUp []suspect, originals map[position]position) (suspects []suspect, released bool) {
	s.window.marksMu.RLock()
	defer s.window.marksMu.RUnlock()
	for _, id := range s.held {
		if spans := s.spans(id); len(spans) > 0 {
			suspects = append(suspects, suspect{id.placedID, spans})
		}
	}
	if !slices.EqualFunc(suspects, lookedUp, suspect.equal) {
		return suspects, false
	}
	for _, id := range s.held {
		if _, late := originals[id.position()]; late {
			s.window.of(id.key).retract(id.key, id.at, id.partition, id.offset)
		} else {
			s.window.add(id.key, id.at, id.partition, id.offset)
		}
	}
	return suspects, true
}
