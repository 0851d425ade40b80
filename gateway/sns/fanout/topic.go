package fanout

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer/follow"
	"sqsgate/internal/clock"
	"sqsgate/partition"
)

// Source provides the subscriptions of one topic.
type Source interface {
	// Version changes whenever a subscription or a queue may have changed.
	Version() int64
	// Changes returns, by ID and from memory, the subscriptions that may have changed since the last call, with nil for a
	// deleted one. The first call returns all. Calls do not overlap. A subscription keeps its Subscription, and its
	// Settings while they are unchanged.
	Changes() map[uint64]*Entry
	// Confirm waits until Changes and queue lookups reflect every change that any gateway acknowledged before the call. It
	// must time out by itself.
	Confirm(ctx context.Context) error
}

// Entry is a subscription at one point in time. It is immutable.
type Entry struct {
	*Subscription
	ID       uint64 // not 0, and never reused
	Settings *Settings
	// Start returns the subscription's first offset in a partition. That offset can grow while the subscription is paused (Held).
	Start func(partition int64) int64
	// Held means that the subscription is paused: it keeps its offsets, but nothing is delivered.
	Held bool
	// Blocks means that large messages without a group are assigned to producers in blocks of consecutive offsets,
	// as small messages always are. The value is fixed for a subscription's lifetime.
	Blocks bool
}

// Options configures a Topic. All fields are required.
type Options struct {
	Path      string // of the YDB topic that stores the publications
	Source    Source
	Budget    *Budget
	Pool      *partition.Pool
	Clock     *clock.Clock
	FIFO      bool
	Encodings codec.Encodings
	// MessageID returns the ID that Publish returned for the message at an offset.
	MessageID func(partition, offset int64) string
	// SequenceNumber returns the SequenceNumber of the message at an offset of a FIFO topic.
	SequenceNumber func(partition, offset int64) string
	// Wrote is called with the position of the last record that a write has stored in a partition of a queue's topic.
	Wrote func(topic string, partition, offset int64)
}

// Topic delivers the messages of one SNS topic to its subscriptions. It is safe for concurrent use.
type Topic struct {
	opts     Options
	source   *partition.Source // shared by all the topic's deliveries, to limit their new producer IDs
	roster   roster
	progress atomic.Pointer[chan struct{}] // closed when a cursor moves; nil unless somebody waits

	mu          sync.Mutex
	dispatchers map[int64]*dispatcher
	reached     map[int64]map[uint64]int64 // see dispatcher.reached; for the partitions without a dispatcher
	finished    map[int64]bool             // split partitions in which every cursor is durably at the end
}

// New returns a Topic, which does nothing until a consumer calls Follow.
func New(o Options) *Topic {
	return &Topic{opts: o, source: partition.NewSource(), dispatchers: make(map[int64]*dispatcher), finished: make(map[int64]bool), reached: make(map[int64]map[uint64]int64)}
}

// list brings the roster up to date, and returns its state.
func (t *Topic) list() *listing { return t.roster.update(t.opts.Source) }

// entries returns the current subscription with an ID if it exists, or all for AllSubscriptions.
func (t *Topic) entries(id uint64) []*Entry {
	t.list()
	return t.roster.selected(id)
}

// Changed applies changes to the subscriptions now. Without this call, they take effect when the next message is read.
func (t *Topic) Changed() {
	t.list()
	for _, d := range t.all() {
		d.mu.Lock()
		d.refresh()
		d.mu.Unlock()
	}
}

// Busy implements follow.Follower.
func (t *Topic) Busy() bool {
	l := t.roster.listed.Load()
	return l != nil && l.count > 0
}

// Start implements follow.Follower.
func (t *Topic) Start(partition int64, saved follow.Checkpoint) int64 {
	entries := t.entries(AllSubscriptions)
	if len(entries) == 0 {
		return 0
	}
	starts := make(map[uint64]int64, len(entries))
	maps.Copy(starts, saved.Cursors) // the catalog may not have all of these subscriptions yet
	for _, e := range entries {
		offset, listed := starts[e.ID]
		if !listed {
			offset = saved.Head
		}
		starts[e.ID] = max(offset, e.Start(partition))
	}
	offsets := slices.Collect(maps.Values(starts))
	if t.opts.FIFO { // the consumer must see every publication that is delivered, to find the duplicates
		return slices.Min(offsets)
	}
	return slices.Max(offsets)
}

// Follow implements follow.Follower.
func (t *Topic) Follow(ctx context.Context, p follow.Partition) {
	working, cancel := context.WithCancel(ctx)
	defer cancel()
	d := newDispatcher(working, t, p)
	t.mu.Lock()
	t.dispatchers[p.ID] = d
	d.reached = t.reached[p.ID]
	delete(t.reached, p.ID)
	t.mu.Unlock()

	d.running.Go(func() {
		select {
		case <-p.Stopping:
			cancel()
		case <-working.Done():
		}
	})
	d.run(working)
	d.stop()
	if ctx.Err() == nil {
		d.saveLast(ctx)
	}
	reached := d.close()

	t.mu.Lock()
	defer t.mu.Unlock()
	if t.dispatchers[p.ID] == d {
		delete(t.dispatchers, p.ID)
		t.reached[p.ID] = reached
	}
}

func (t *Topic) all() []*dispatcher {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Collect(maps.Values(t.dispatchers))
}

// dispatcher returns the dispatcher of a partition, or nil, and whether it is a split partition that
// all subscriptions have read to its end.
func (t *Topic) dispatcher(partition int64) (d *dispatcher, finished bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.dispatchers[partition], t.finished[partition]
}

func (t *Topic) moved() {
	if t.progress.Load() != nil {
		if c := t.progress.Swap(nil); c != nil {
			close(*c)
		}
	}
}

// await blocks until done() is true, or returns false if ctx ends first. It checks whenever a subscription makes
// progress, and also at the given interval.
func (t *Topic) await(ctx context.Context, recheck time.Duration, done func() bool) bool {
	for {
		c := t.progress.Load()
		if c == nil {
			t.progress.CompareAndSwap(nil, new(make(chan struct{})))
			continue
		}
		if done() {
			return true
		}
		timer := time.NewTimer(recheck)
		select {
		case <-*c:
		case <-timer.C:
		case <-ctx.Done():
		}
		timer.Stop()
		if ctx.Err() != nil {
			return false
		}
	}
}

// Await waits until a subscription has processed the SNS messages up to the given offsets, by partition, unless it
// is stalled, far behind, or ctx ends. It returns the last offsets that the subscription has written to its queue, and how many
// of these messages it may still deliver without an operator's help.
func (t *Topic) Await(ctx context.Context, id uint64, published map[int64]int64) (wrote map[int64]int64, owed int64) {
	wrote = make(map[int64]int64)
	for partition, offset := range published {
		var left int64
		t.await(ctx, time.Second, func() (passed bool) {
			switch d, finished := t.dispatcher(partition); {
			case finished:
				passed, left = true, 0
			case d == nil:
				left = owedIfUnknown
			default:
				passed, left = d.passed(id, offset, wrote)
			}
			return passed
		})
		owed += left
	}
	return wrote, owed
}

// owedIfUnknown stands for the number of a subscription's pending messages in a partition that is not being delivered yet.
const owedIfUnknown = 1

// Positions returns the offset of the next message that one subscription or each of AllSubscriptions has to process, by ID
// and partition. It omits the positions that are not known, as in a partition that is not being delivered yet.
func (t *Topic) Positions(ctx context.Context, id uint64) map[uint64]map[int64]int64 {
	positions, unconfirmed := t.positions(id)
	if !unconfirmed {
		return positions
	}

	// Messages were skipped by a filter policy that another gateway may have replaced.
	if t.opts.Source.Confirm(ctx) != nil { // the catalog logs why it cannot be read
		return nil
	}
	positions, _ = t.positions(id)
	return positions
}

func (t *Topic) positions(id uint64) (positions map[uint64]map[int64]int64, unconfirmed bool) {
	t.mu.Lock()
	finished := make(map[int64]int64, len(t.finished))
	for partition := range t.finished {
		finished[partition] = math.MaxInt64
	}
	t.mu.Unlock()

	positions = make(map[uint64]map[int64]int64)
	for _, e := range t.entries(id) {
		positions[e.ID] = maps.Clone(finished)
	}
	for _, d := range t.all() {
		unconfirmed = d.addPositions(positions) || unconfirmed
	}
	return positions, unconfirmed
}

// Statuses returns the status of one subscription or of AllSubscriptions, by ID. It asks the server for a partition's end
// offset only if the dispatcher has not caught up with it.
func (t *Topic) Statuses(ctx context.Context, id uint64) (map[uint64]*Status, error) {
	t.Changed() // withdraws the denials of policies that may have changed
	statuses := make(map[uint64]*Status)
	for _, e := range t.entries(id) {
		statuses[e.ID] = new(e.Status())
	}
	dispatchers := t.all()
	if len(dispatchers) == 0 {
		return statuses, errNotServed
	}
	for _, d := range dispatchers {
		if err := d.addLags(ctx, statuses); err != nil {
			return statuses, fmt.Errorf("partition %d: %w", d.ID, err)
		}
	}
	return statuses, nil
}

var errNotServed = errors.New("no partition of the topic is being delivered")
