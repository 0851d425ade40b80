package topicclient

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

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

	store     func(context.Context, []partition.Message) []failure // Writer.storeNext
	report    func([]entry, []failure)
	reporting chan struct{} // a lock, held while report runs

	aborted context.Context // ends the calls of store
	abort   context.CancelFunc
	running sync.WaitGroup // a goroutine for each backlog

	mu       sync.Mutex
	closed   atomic.Bool // set while mu is held
	backlogs map[int64]*backlog
	groups   map[string]place // the last message of each group in the buffer
	last     int64            // number of the last message
	stopped  stoppedGroups
	// shrunk is closed when messages have left the buffer. It is nil if nobody waits for that.
	shrunk chan struct{}
}

// place identifies a message in the buffer.
type place struct {
	backlog *backlog
	number  int64
}

func newBuffer(limit int64, store func(context.Context, []partition.Message) []failure, report func([]entry, []failure)) *buffer {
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

func (b *buffer) weight(record *partition.Message) int64 { return min(record.Size(), b.limit) }

// reserve takes the room for a record. Call add afterwards.
func (b *buffer) reserve(ctx context.Context, record *partition.Message, wait bool) error {
	weight := b.weight(record)
	switch {
	case b.room.TryAcquire(weight):
	case !wait:
		return ErrBufferFull
	case b.room.Acquire(ctx, weight) != nil:
		return withContextError(ctx, ErrBufferFull)
	}
	b.bytes.Add(weight)
	return nil
}

func (b *buffer) free(weight int64) {
	b.bytes.Add(-weight)
	b.room.Release(weight)
}

// add appends a record to the backlog of its group. After an error, it frees the record's room.
func (b *buffer) add(record *partition.Message, done func(error), layout *partition.Map) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err := b.rejection(record.Group); err != nil {
		b.free(b.weight(record))
		return err
	}

	l := b.groups[record.Group].backlog
	if l == nil {
		l = b.backlog(backlogOf(layout, record.Group))
	}
	b.last++
	l.records = append(l.records, *record)
	l.entries = append(l.entries, entry{number: b.last, done: done})
	if record.Group != "" {
		b.groups[record.Group] = place{l, b.last}
	}
	return nil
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
	last := b.last
	for _, l := range slices.Collect(maps.Values(b.backlogs)) {
		if err := b.await(ctx, place{l, last}); err != nil {
			return err
		}
	}
	return nil
}

// await waits until a backlog has no message up to the given one. It unlocks mu meanwhile.
func (b *buffer) await(ctx context.Context, p place) error {
	for p.backlog != nil && len(p.backlog.entries) > 0 && p.backlog.entries[0].number <= p.number {
		if err := ctx.Err(); err != nil {
			return err
		}
		if b.shrunk == nil {
			b.shrunk = make(chan struct{})
		}
		shrunk := b.shrunk

		b.mu.Unlock()
		select {
		case <-shrunk:
		case <-ctx.Done():
		}
		b.mu.Lock()
	}
	return nil
}

// firstFailure returns the first failure since the last call of resume. Other messages may be stored.
func (b *buffer) firstFailure() failure {
	b.mu.Lock()
	defer b.mu.Unlock()
	return failure{cause: b.stopped.first, maybeStored: true}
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

// stop fails the remaining messages, and waits until they have had their results. Call close first.
func (b *buffer) stop() {
	b.abort()
	b.running.Wait()
}
