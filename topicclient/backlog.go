package topicclient

import (
	"cmp"
	"slices"
	"time"

	"sqsgate/partition"
)

// A backlog examines between minPortion and maxPortion messages for one write.
const minPortion, maxPortion = 256, partition.ApplicationRequestMessages

// stridesPerBuffer gives the default buffer a stride of 64 KiB. A new group waits for that much of each other group.
const stridesPerBuffer = 512

// ungrouped is the ID of the backlog for the messages without a group.
const ungrouped = -1

// backlog is a queue of asynchronous messages. It writes one portion at a time, because YDB can reject a request and store
// the next one. A backlog exists only while it has messages.
//
// Its groups share the partition by fair queuing. A message's turn is that of its group's previous message plus its own size,
// so a group that has just begun passes another group's long line. A turn is also at least one stride after that of the
// backlog's first message. Otherwise a trickle of small messages would pass a large one again and again.
//
// The fields are guarded by buffer.mu. Other goroutines only append to entries, so the backlog's goroutine may use the
// earlier elements without the lock.
type backlog struct {
	id     int64
	stride int64 // in bytes
	// entries is in the order of turns up to sorted, and then in the order of arrival. The first entry has the lowest turn.
	entries  []*entry
	sorted   int
	lastTurn int64     // the highest turn
	storedAt time.Time // when its last portion ended
}

// entry is an asynchronous message.
type entry struct {
	record partition.Message
	turn   int64
	done   func(error)
	// doomed means that an earlier message of the group has failed. A later call of Resume does not undo that.
	doomed bool
}

// push appends a message, and gives it a turn. previous is the place of its group's last message, or the zero place.
func (l *backlog) push(e *entry, previous place) {
	if len(l.entries) > 0 {
		e.turn = l.entries[0].turn + l.stride
	}
	if previous.backlog != nil {
		e.turn = max(e.turn, previous.turn+e.record.Size())
	}
	l.lastTurn = max(l.lastTurn, e.turn)
	l.entries = append(l.entries, e)
}

// sort merges the new entries into the sorted ones. Only the backlog's goroutine calls it, between two portions.
func (l *backlog) sort() {
	arrived := slices.Clone(l.entries[l.sorted:])
	slices.SortStableFunc(arrived, func(a, b *entry) int { return cmp.Compare(a.turn, b.turn) })

	unmoved := l.sorted
	for i, e := range slices.Backward(arrived) {
		at, _ := slices.BinarySearchFunc(l.entries[:unmoved], e.turn+1, func(e *entry, turn int64) int { return cmp.Compare(e.turn, turn) })
		copy(l.entries[at+i+1:], l.entries[at:unmoved])
		l.entries[at+i] = e
		unmoved = at
	}
	l.sorted = len(l.entries)
}

// backlog returns the backlog with an ID, and starts it if necessary. The caller holds mu, and adds a message.
func (b *buffer) backlog(id int64) *backlog {
	if b.backlogs[id] == nil {
		l := &backlog{id: id, stride: max(b.limit/stridesPerBuffer, 1)}
		b.backlogs[id] = l
		b.running.Go(func() { b.run(l) })
	}
	return b.backlogs[id]
}

func (b *buffer) run(l *backlog) {
	limit := maxPortion
	for more := true; more; {
		entries := b.next(l, limit)
		outcomes := b.write(l, entries)

		b.reporting <- struct{}{}
		b.report(entries, outcomes)
		<-b.reporting
		more = b.remove(l, len(outcomes))

		limit = maxPortion
		if len(outcomes) < len(entries) { // The partition takes fewer messages at once.
			limit = min(max(2*len(outcomes), minPortion), maxPortion)
		}
	}
}

// next returns up to limit of a backlog's first messages. Either all of them are doomed, or none is.
func (b *buffer) next(l *backlog, limit int) []*entry {
	b.mu.Lock()
	defer b.mu.Unlock()
	l.sort()
	n := 1
	for n < min(len(l.entries), limit) && l.entries[n].doomed == l.entries[0].doomed {
		n++
	}
	return l.entries[:n:n]
}

// write returns the outcomes of the first entries, at least one.
func (b *buffer) write(l *backlog, entries []*entry) []outcome {
	if entries[0].doomed {
		return slices.Repeat([]outcome{{notWritten, ErrGroupStopped}}, len(entries))
	}

	records := make([]partition.Message, len(entries))
	for i, e := range entries {
		records[i] = e.record
	}
	outcomes := b.store(b.aborted, records)
	b.noteFailures(l, outcomes)
	return outcomes
}

// noteFailures stops the groups of the backlog's first messages that have failed, and dooms their later messages.
func (b *buffer) noteFailures(l *backlog, outcomes []outcome) {
	if !slices.ContainsFunc(outcomes, func(o outcome) bool { return o.fate != written }) {
		return
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	failed := map[string]bool{}
	for i, o := range outcomes {
		if o.fate != written {
			group := l.entries[i].record.Group
			b.stopped.add(group, o.cause)
			failed[group] = group != ""
		}
	}
	for _, e := range l.entries[len(outcomes):] {
		if failed[e.record.Group] {
			e.doomed = true
		}
	}
}

// remove drops the first messages of a backlog, which have had their results. It reports whether the backlog has more.
func (b *buffer) remove(l *backlog, count int) (more bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	weight := int64(0)
	for _, e := range l.entries[:count] {
		weight += b.weight(&e.record)
		if b.groups[e.record.Group].turn == e.turn {
			delete(b.groups, e.record.Group)
		}
	}
	clear(l.entries[:count])
	l.entries = l.entries[count:]
	l.sorted -= count
	l.sort()
	l.storedAt = time.Now()

	b.free(weight)
	if b.shrunk != nil {
		close(b.shrunk)
		b.shrunk = nil
	}
	if len(l.entries) == 0 {
		delete(b.backlogs, l.id)
	}
	return len(l.entries) > 0
}
