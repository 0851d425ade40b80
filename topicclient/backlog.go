package topicclient

import (
	"slices"

	"sqsgate/partition"
)

// maxPortion bounds the messages that a backlog examines for one write.
const maxPortion = partition.ApplicationRequestMessages

// backlog is a queue of asynchronous messages. It writes one portion at a time, because YDB can reject a request and store
// the next one. The messages that arrive meanwhile form the next portion. A backlog exists only while it has messages.
//
// The slices are guarded by buffer.mu. Other goroutines only append to them, so the backlog's goroutine may use their
// earlier elements without the lock.
type backlog struct {
	id      int64
	records []partition.Message
	entries []entry // one for each record
}

// entry is the state of an asynchronous message.
type entry struct {
	number int64
	done   func(error)
	// doomed means that an earlier message of the group has failed. A later call of Resume does not undo that.
	doomed bool
}

// backlog returns the backlog with an ID, and starts it if necessary. The caller holds mu, and adds a message.
func (b *buffer) backlog(id int64) *backlog {
	if b.backlogs[id] == nil {
		l := &backlog{id: id}
		b.backlogs[id] = l
		b.running.Go(func() { b.run(l) })
	}
	return b.backlogs[id]
}

func (b *buffer) run(l *backlog) {
	for more := true; more; {
		records, entries := b.next(l)
		var outcomes []failure
		if entries[0].doomed {
			outcomes = slices.Repeat([]failure{{cause: ErrGroupStopped}}, len(records))
		} else {
			outcomes = b.store(b.aborted, records)
			b.noteFailures(l, outcomes)
		}

		b.reporting <- struct{}{}
		b.report(entries, outcomes)
		<-b.reporting
		more = b.remove(l, len(outcomes))
	}
}

// next returns the first messages of a backlog. Either all of them are doomed, or none is.
func (b *buffer) next(l *backlog) ([]partition.Message, []entry) {
	b.mu.Lock()
	defer b.mu.Unlock()
	n := 1
	for n < min(len(l.entries), maxPortion) && l.entries[n].doomed == l.entries[0].doomed {
		n++
	}
	return l.records[:n:n], l.entries[:n:n]
}

// noteFailures stops the groups of the backlog's first messages that have failed, and dooms their later messages.
func (b *buffer) noteFailures(l *backlog, outcomes []failure) {
	if !slices.ContainsFunc(outcomes, func(f failure) bool { return f.cause != nil }) {
		return
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	failed := map[string]bool{}
	for i, f := range outcomes {
		if f.cause != nil {
			group := l.records[i].Group
			b.stopped.add(group, f.cause)
			failed[group] = group != ""
		}
	}
	for i := len(outcomes); i < len(l.entries); i++ {
		if failed[l.records[i].Group] {
			l.entries[i].doomed = true
		}
	}
}

// remove drops the first messages of a backlog, which have had their results. It reports whether the backlog has more.
func (b *buffer) remove(l *backlog, count int) (more bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	weight := int64(0)
	for i := range count {
		record := &l.records[i]
		weight += b.weight(record)
		if b.groups[record.Group].number == l.entries[i].number {
			delete(b.groups, record.Group)
		}
	}
	clear(l.records[:count])
	clear(l.entries[:count])
	l.records = l.records[count:]
	l.entries = l.entries[count:]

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
