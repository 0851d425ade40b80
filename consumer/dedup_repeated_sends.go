package consumer

import (
	"context"
	"log/slog"
	"maps"
	"slices"

	"sqsgate/codec"
	"sqsgate/consumer/internal/dedup"
	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
)

// A write of package topicclient is a duplicate if it repeats the ID and the group of a send. The key of a send does not
// prove its group, because the DeduplicationScope "queue" omits that. So the send itself is read. That must not block the
// event loop, and therefore happens in the readahead's goroutine. In doubt, the write is delivered.

// keptSend is a send that a partition or its ancestor may have kept.
type keptSend struct {
	key dedup.Key
	dedup.Position
}

// repeatedSends holds, by the offset of a write, the send that has its ID and group.
type repeatedSends map[int64]keptSend

// apply gives a write the key of the send that it repeats, if that send's ID is in effect. The machine then drops the write.
func (r repeatedSends) apply(m *lease.Machine, partition int64, msg *lease.Message) {
	send, ok := r[msg.Offset]
	if !ok {
		return
	}
	if first, found := originalOf(m, partition, *msg, send.key); found && first == send.Position {
		msg.Deduplication = send.key
	}
}

// takeKeyOfRepeatedWrite serves the opposite direction: it gives a send the key of the write that it repeats, if that write's
// ID is in effect. That key proves the group, so nothing is read. A send without a key has been cleared by a purge.
func takeKeyOfRepeatedWrite(m *lease.Machine, msg *lease.Message, asWrite dedup.Key) {
	isAccepted := msg.Offset < m.CheckedUpTo()
	if asWrite == (dedup.Key{}) || msg.Deduplication == (dedup.Key{}) || isAccepted {
		return
	}

	write := *msg
	write.Deduplication = asWrite
	if _, _, found := m.Original(&write); found {
		*msg = write
	}
}

// originalOf returns the message that would make msg a duplicate if it had the given key.
func originalOf(m *lease.Machine, partition int64, msg lease.Message, key dedup.Key) (dedup.Position, bool) {
	msg.Deduplication = key
	ancestor, offset, found := m.Original(&msg)
	if ancestor >= 0 {
		partition = ancestor
	}
	return dedup.Position{Partition: partition, Offset: offset}, found
}

// sendFinder finds the sends that writes repeat. Only the readahead's goroutine uses it.
type sendFinder struct {
	pl *partitionLoop
	// others has the latest stamps of the sends to the topic's other queues, on which their keys depend. It is replaced,
	// never changed.
	others []codec.Stamp
}

// maxOtherStamps bounds sendFinder.others. A queue has one stamp between two purges.
const maxOtherStamps = 8

// suspect is a write whose ID a send may have.
type suspect struct {
	lease.Message
	DeduplicationID
}

// find returns the sends that the messages of a read response repeat.
func (f *sendFinder) find(ctx context.Context, messages []ydb.Message) repeatedSends {
	if !f.pl.spec.FIFO {
		return nil
	}
	f.noteStamps(messages)
	isWrite := func(m ydb.Message) bool { return codec.IsLibraryWrite(codec.Record{ProducerID: m.ProducerID}) }
	if !slices.ContainsFunc(messages, isWrite) {
		return nil
	}

	repeated, suspects := f.compareWithin(messages)
	if len(suspects) == 0 {
		return repeated
	}

	ctx, cancel := context.WithTimeout(ctx, windowWait)
	defer cancel()
	earlier := repeatedSends{}
	others := f.others
	if f.pl.owner.ask(ctx, func(m *lease.Machine, _ int64) { f.lookUp(m, others, suspects, earlier) }) != nil {
		return repeated
	}

	groups := f.readGroups(ctx, earlier)
	for _, s := range suspects {
		send, found := earlier[s.Offset]
		if group, read := groups[send.Position]; found && read && group == s.DeduplicationID.Group {
			repeated[s.Offset] = send
		}
	}
	return repeated
}

func (f *sendFinder) noteStamps(messages []ydb.Message) {
	var headers headerReader
	for i := range messages {
		stamp, stamped := codec.StampOf(headers.record(&messages[i]))
		if stamped && stamp.Incarnation != f.pl.spec.Incarnation && !slices.Contains(f.others, stamp) {
			f.others = append([]codec.Stamp{stamp}, f.others[:min(len(f.others), maxOtherStamps-1)]...)
		}
	}
}

// compareWithin finds the writes that repeat a send of the same response, and returns the other writes that have an ID.
func (f *sendFinder) compareWithin(messages []ydb.Message) (repeated repeatedSends, suspects []suspect) {
	rules, partition := f.pl.rules, f.pl.owner.partition
	repeated = repeatedSends{}
	sends := map[DeduplicationID]keptSend{}
	var headers headerReader
	for i := range messages {
		m := &messages[i]
		r, h := headers.peek(m)
		if h.DeduplicationID == "" {
			continue
		}

		id := DeduplicationID{ID: h.DeduplicationID, Group: rules.groupOf(&r, &h)}
		send, wasSent := sends[id]
		switch {
		case isStampedSend(r):
			key, _ := rules.deduplicationKey(partition, m.WriteTime, r, id.ID, id.Group)
			sends[id] = keptSend{key, dedup.Position{Partition: partition, Offset: m.Offset}}
		case !codec.IsLibraryWrite(r):
		case wasSent:
			repeated[m.Offset] = send
		default:
			suspects = append(suspects, suspect{lease.Message{Offset: m.Offset, WriteTime: m.WriteTime}, id})
		}
	}
	return repeated, suspects
}

// lookUp adds to found the loaded sends that have the IDs of the suspects. It runs in the event loop.
func (f *sendFinder) lookUp(m *lease.Machine, others []codec.Stamp, suspects []suspect, found repeatedSends) {
	partition, generation := f.pl.owner.partition, f.pl.rules.generation.known()
	for _, s := range suspects {
		id := s.DeduplicationID
		keys := []dedup.Key{dedup.SendKey(generation, id.ID, id.Group), dedup.SendKey(generation, id.ID, "")}
		for _, stamp := range others {
			keys = append(keys, dedup.OtherQueueKey(partition, stamp.Incarnation, stamp.Generation, id.ID, id.Group))
		}

		for _, key := range keys {
			if first, ok := originalOf(m, partition, s.Message, key); ok {
				found[s.Offset] = keptSend{key, first}
				break
			}
		}
	}
}

// readGroups returns the groups of the sends that it can read until ctx ends.
func (f *sendFinder) readGroups(ctx context.Context, sends repeatedSends) map[dedup.Position]string {
	offsets := map[int64][]int64{} // by partition
	for _, s := range sends {
		offsets[s.Partition] = append(offsets[s.Partition], s.Offset)
	}

	groups := map[dedup.Position]string{}
	var headers headerReader
	for _, partition := range slices.Sorted(maps.Keys(offsets)) {
		slices.Sort(offsets[partition])
		err := f.pl.client.random(partition).Each(ctx, slices.Compact(offsets[partition]), func(m *ydb.Message) bool {
			r, h := headers.peek(m)
			groups[dedup.Position{Partition: partition, Offset: m.Offset}] = f.pl.rules.groupOf(&r, &h)
			return true
		})
		if err != nil {
			f.pl.log.Warn("cannot compare writes with the sends that have their deduplication IDs; both may be delivered", slog.Any("error", err))
			break
		}
	}
	return groups
}
