package consumer

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"sqsgate/codec"
	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
)

// A purge clears deduplication IDs for the sends that follow it, but not for a write that was under way,
// such as that of a former owner. Each send therefore stores how far its sender had checked the log
// (codec.Checked), which is never below a purge mark that the sender knew. A message is a late copy, and
// counts as a duplicate, if a purged message beyond that position has its ID. See ADR 7.

// position is the place of a message in the topic.
type position struct{ partition, offset int64 }

// before orders the messages of a partition and its ancestors, which have lower numbers.
func (p position) before(o position) bool {
	if p.partition != o.partition {
		return p.partition < o.partition
	}
	return p.offset < o.offset
}

// span is the offsets [from, to) of a partition.
type span struct{ partition, from, to int64 }

// suspect is a message that may be a late copy of a message in one of its spans.
type suspect struct {
	placedID
	spans []span
}

func (s suspect) equal(o suspect) bool {
	return s.placedID == o.placedID && slices.Equal(s.spans, o.spans)
}

// ancestorFunc returns the ancestors of a partition.
type ancestorFunc func(partition int64) []int64

func checkedOf(m *ydb.Message) codec.Checked {
	for _, item := range m.Metadata {
		if checked := codec.ParseChecked(item.GetKey(), item.GetValue()); checked.Valid {
			return checked
		}
	}
	return codec.Checked{}
}

// uncheckedSpans returns the purged messages in front of a message that its sender had not checked.
func uncheckedSpans(checked codec.Checked, partition, offset int64, ancestorsOf ancestorFunc, markOf func(partition int64) int64) []span {
	if !checked.Valid {
		return nil
	}
	var spans []span
	add := func(id, limit int64) {
		s := span{partition: id, to: min(markOf(id), limit)}
		if id == checked.Partition {
			s.from = checked.Offset
		}
		if s.from < s.to {
			spans = append(spans, s)
		}
	}
	if checked.Partition != partition {
		ancestors := ancestorsOf(partition)
		if !slices.Contains(ancestors, checked.Partition) {
			return nil // The group has moved, because partitions were added without a split.
		}
		for _, id := range ancestors {
			if id == checked.Partition || slices.Contains(ancestorsOf(id), checked.Partition) {
				add(id, coveredToEnd)
			}
		}
	}
	add(partition, offset)
	return spans
}

// findOriginals reads the spans of suspects, and maps each late copy to the first message with its ID there.
func (w *window) findOriginals(ctx context.Context, suspects []suspect) (map[position]position, error) {
	if len(suspects) == 0 {
		return nil, nil
	}
	byKey := make(map[lease.Hash][]suspect)
	reads := make(map[int64]span)
	earliest := int64(math.MaxInt64)
	for _, s := range suspects {
		byKey[s.key] = append(byKey[s.key], s)
		earliest = min(earliest, s.at)
		for _, part := range s.spans {
			if other, ok := reads[part.partition]; ok {
				part.from = min(part.from, other.from)
				part.to = max(part.to, other.to)
			}
			reads[part.partition] = part
		}
	}
	originals := make(map[position]position)
	var headers headerReader
	for _, partition := range slices.Sorted(maps.Keys(reads)) {
		err := w.readSpan(ctx, reads[partition], earliest-deduplicationWindow.Milliseconds(), func(m *ydb.Message) bool {
			id := placedID{headers.deduplicationKey(w.rules, m), partition, m.WriteTime, m.Offset}
			for _, s := range byKey[id.key] {
				if _, found := originals[s.position()]; !found && s.copies(id) {
					originals[s.position()] = id.position()
				}
			}
			return len(originals) < len(suspects)
		})
		if err != nil {
			return nil, fmt.Errorf("reading purged deduplication IDs of partition %d: %w", partition, err)
		}
	}
	return originals, nil
}

// readSpan visits the messages of a span that were written at or after a time in ms.
func (w *window) readSpan(ctx context.Context, s span, since int64, visit func(*ydb.Message) (more bool)) error {
	if s.to == coveredToEnd {
		end, err := w.client.source(s.partition).End(ctx)
		if err != nil {
			return err
		}
		s.to = end
	}
	return w.client.random(s.partition).Since(ctx, s.from, s.to, millis(since), visit)
}

// copies reports whether the suspect is a late copy of a message with its ID.
func (s suspect) copies(original placedID) bool {
	if s.at-original.at >= deduplicationWindow.Milliseconds() {
		return false
	}
	return slices.ContainsFunc(s.spans, func(in span) bool {
		return in.partition == original.partition && in.from <= original.offset && original.offset < in.to
	})
}

// lateCheck holds the readahead's events back while the suspects of the first one are looked up.
type lateCheck struct {
	held      []event
	suspects  []suspect
	originals map[position]position
}

// readEvent handles an event of the readahead, unless earlier ones are held back.
func (ep *epoch) readEvent(now int64, e *event) {
	if len(ep.late.held) > 0 || !ep.tryReadEvent(now, e) {
		ep.late.held = append(ep.late.held, *e)
	}
}

// tryReadEvent handles an event of the readahead. It returns false if it has started a lookup instead.
func (ep *epoch) tryReadEvent(now int64, e *event) bool {
	if e.kind == eventEnded {
		ep.owner.ended.Store(true)
		ep.coverLoaded(coveredToEnd)
		ep.end(now)
		return true
	}
	suspects := ep.suspects(e.messages)
	if len(suspects) == 0 {
		ep.late.originals = nil
	} else if !slices.EqualFunc(suspects, ep.late.suspects, suspect.equal) { // A purge during the lookup changes them.
		ep.late.suspects = suspects
		ep.spawn(func(ctx context.Context) { ep.lookUpSuspects(ctx, suspects) })
		return false
	}
	ep.load(now, e)
	ep.coverLoaded(ep.machine.Cursor())
	ep.late.suspects = nil
	return true
}

// suspects returns those of the messages that may be late copies and that the machine has not judged.
func (ep *epoch) suspects(messages []ydb.Message) (list []suspect) {
	if !ep.spec.FIFO {
		return nil
	}
	partition := ep.owner.partition
	for i := range messages {
		m := &messages[i]
		if m.Offset < ep.machine.Judged() {
			continue
		}
		if spans := uncheckedSpans(checkedOf(m), partition, m.Offset, ep.assignment.ancestors, ep.markOf); len(spans) > 0 {
			list = append(list, suspect{placedID{ep.headers.deduplicationKey(ep.rules, m), partition, m.WriteTime, m.Offset}, spans})
		}
	}
	return list
}

// markOf returns the purge mark that the machine has for its partition or an ancestor.
func (ep *epoch) markOf(partition int64) int64 {
	if partition == ep.owner.partition {
		return ep.machine.PurgeMark()
	}
	for _, e := range ep.machine.Ancestors() {
		if e.Partition == partition {
			return e.Purged
		}
	}
	return 0
}

// lookUpSuspects finds the late copies among suspects, and posts them to the owner.
func (ep *epoch) lookUpSuspects(ctx context.Context, suspects []suspect) {
	retries := retrier{log: ep.log, message: "failed to read deduplication IDs"}
	for {
		originals, err := ep.window.findOriginals(ctx, suspects)
		if err == nil {
			ep.post(event{kind: eventLateCopies, originals: originals})
			return
		}
		if !retries.failed(ctx, err, nil) {
			return
		}
	}
}

// resumeLoading handles the events that have waited for a lookup.
func (ep *epoch) resumeLoading(now int64, originals map[position]position) {
	held := ep.late.held
	ep.late.held = nil
	ep.late.originals = originals
	for i := range held {
		ep.readEvent(now, &held[i])
	}
}
