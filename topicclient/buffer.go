package topicclient

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"sqsgate/partition"
)

// buffer holds the asynchronous messages that have not had their result. They wait in backlogs, one for each partition, so
// that a slow partition does not delay the others. A group stays in its backlog while it has messages there, even after a
// split. That keeps its order.
type buffer struct {
	limit int64
	room  *semaphore.Weighted
	bytes atomic.Int64 // the part of room that is taken

	store     func(context.Context, []partition.Message) []outcome // Writer.storeNext
	report    func([]*entry, []outcome)
	reporting chan struct{} // a lock, held while report runs

	aborted context.Context // ends the calls of store, which fails the remaining messages
	abort   context.CancelFunc
	running sync.WaitGroup // a goroutine for each backlog

	mu       sync.Mutex
	closed   atomic.Bool // set while mu is held
	backlogs map[int64]*backlog
	groups   map[string]place // the last message of each group in the buffer
	stopped  stoppedGroups
	// shrunk is closed when messages have left the buffer. It is nil if nobody waits for that.
	shrunk chan struct{}
}

// place identifies a message in the buffer.
type place struct {
	backlog *backlog
	turn    int64
}

func newBuffer(limit int64, store func(context.Context, []partition.Message) []outcome, report func([]*entry, []outcome)) *buffer {
	b := &buffer{
		limit:     limit,
		room:      semaphore.NewWeighted(limit),
		store:     store,
		report:    report,
		reporting: make(chan struct{}, 1),
		backlogs:  map[int64]*backlog{},
		groups:    map[string]place{},
	}
	b.aborted, b.abort = context.WithCancel(context.Background())
	return b
}

// add appends a record to the backlog of its group. After an error, it frees the record's room.
func (b *buffer) add(record *partition.Message, done func(error), layout *partition.Map) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err := b.rejection(record.Group); err != nil {
		b.free(b.weight(record))
		return err
	}

	previous := b.lastOf(record.Group)
	l := previous.backlog
	if l == nil {
		l = b.backlog(backlogOf(layout, record.Group))
	}
	e := &entry{record: *record, done: done}
	l.push(e, previous)
	if record.Group != "" {
		b.groups[record.Group] = place{l, e.turn}
	}
	return nil
}

// lastOf returns the place of a group's last message, or the zero place. The messages without a group count as one group.
// mu is held.
func (b *buffer) lastOf(group string) place {
	if l := b.backlogs[ungrouped]; group == "" && l != nil {
		return place{l, l.lastTurn}
	}
	return b.groups[group]
}

// rejection returns why no message of a group is accepted, or nil. mu is held.
func (b *buffer) rejection(group string) error {
	switch {
	case b.closed.Load():
		return ErrClosed
	case b.stopped.has(group):
		return b.stopped.reason
	}
	return nil
}

// awaitGroups waits until the messages that the records' groups have in the buffer now have had their results. It
// fails if one of the groups is stopped.
func (b *buffer) awaitGroups(ctx context.Context, records []partition.Message) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range records {
		if err := b.await(ctx, b.groups[records[i].Group]); err != nil {
			return err
		}
		if b.stopped.has(records[i].Group) {
			return b.stopped.reason
		}
	}
	return nil
}

// awaitAll waits until the messages that are in the buffer now have had their results.
func (b *buffer) awaitAll(ctx context.Context) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	var ends []place
	for _, l := range b.backlogs {
		ends = append(ends, place{l, l.lastTurn})
	}
	for _, end := range ends {
		if err := b.await(ctx, end); err != nil {
			return err
		}
	}
	return nil
}

// await waits until a backlog has no message up to the given one. It unlocks mu meanwhile.
func (b *buffer) await(ctx context.Context, p place) error {
	for p.backlog != nil && len(p.backlog.entries) > 0 && p.backlog.entries[0].turn <= p.turn {
		if err := ctx.Err(); err != nil {
			return err
		}
		b.awaitShrinking(ctx, nil)
	}
	return nil
}

// awaitShrinking waits until messages leave the buffer, ctx ends, or timeout fires. It unlocks mu meanwhile.
func (b *buffer) awaitShrinking(ctx context.Context, timeout <-chan time.Time) {
	if b.shrunk == nil {
		b.shrunk = make(chan struct{})
	}
	shrunk := b.shrunk

	b.mu.Unlock()
	defer b.mu.Lock()
	select {
	case <-shrunk:
	case <-timeout:
	case <-ctx.Done():
	}
}

// summary returns the outcome of all messages that have had their result since the last call of resume.
func (b *buffer) summary() outcome {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.stopped.first == nil {
		return outcome{fate: written}
	}
	return outcome{maybeWritten, b.stopped.first}
}

func (b *buffer) resume() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.stopped = stoppedGroups{}
}

// close rejects new messages.
func (b *buffer) close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed.Store(true)
}
