package consumer

import (
	"context"
	"errors"

	"sqsgate/consumer/lease"
)

// inspection is a function that a partition owner runs between two iterations of its event loop.
type inspection struct {
	ask  func(*partitionLoop)
	ok   bool          // the function in ask has run
	done chan struct{} // closed once ask has returned, or if no event loop is left to run ask
}

func (o *owner) inspect(ask func(*partitionLoop)) *inspection {
	l := &inspection{ask: ask, done: make(chan struct{})}
	if !o.post(l) {
		close(l.done)
	}
	return l
}

func (l *inspection) wait(ctx context.Context) bool {
	select {
	case <-l.done:
	case <-ctx.Done():
	}
	return isClosed(l.done) && l.ok // A completed inspection counts even if ctx has ended.
}

// partitionCount holds the message counts of one partition. Its fields are valid after a successful wait.
type partitionCount struct {
	*inspection
	counts  Counts
	until   int64 // when the counts can change without a request, ms
	extent  extent
	oldest  int64 // sent time of the oldest loaded message, ms; 0 if none is loaded
	backlog bool  // the owner has stopped reading ahead
	// partial means that reading stopped before the partition's end. The unread messages count as visible, and so do
	// messages that arrive later.
	partial bool
	// hasMoves means that the queue is not open, and its journal shows an unfinished transfer of a message to another queue.
	hasMoves bool
	// pauseEnds is the earliest time at which the partition's backlog may be read for another count, ms; see recountPause.
	pauseEnds int64
	// read describes the read of a closed queue's partition, if it has reached the end.
	read completeRead
}

// extendedTo returns a copy of t that also counts the later messages with offset < end, as visible.
func (t *partitionCount) extendedTo(end int64) *partitionCount {
	extended := *t
	extended.extent.end = max(t.extent.end, end)
	extended.counts.Visible += extended.extent.end - t.extent.end
	return &extended
}

// take counts the messages of a partition with the given end offset.
func (t *partitionCount) take(m *lease.Machine, end int64) {
	census := m.Census(end)
	t.counts = Counts{Visible: census.Visible, InFlight: census.NotVisible, Delayed: census.Delayed}
	t.until = census.Until
	t.extent = extent{m.CommitOffset(), max(end, m.Cursor())}
	t.oldest = m.Oldest()
}

// count starts to count the messages of the partition, which has the offsets [start, end).
func (o *owner) count(start, end int64) *partitionCount {
	t := new(partitionCount)
	t.inspection = o.inspect(func(pl *partitionLoop) {
		now := pl.now()
		pl.input(now, lease.Input{Kind: lease.Sweep, Upto: min(start, end)})
		t.take(pl.machine, end)
		t.backlog = pl.want() == 0
		t.partial = t.backlog && !pl.awaitsInheritance && pl.machine.Cursor() < end
		if !t.backlog && pl.machine.Cursor() < end {
			t.until = now // the messages that are being loaded may be delayed or expired
		}
	})
	return t
}

// isDurable reports whether the partition's journal has acknowledged the changes of all requests.
func (o *owner) isDurable(ctx context.Context) bool {
	durable := false
	asked := o.inspect(func(pl *partitionLoop) { durable = !pl.pipeline.busy() && len(pl.pending.calls) == 0 })
	return asked.wait(ctx) && durable
}

// ask runs a function in the partition's event loop, and waits for it. After an error the function may still run, so the
// caller must not use the variables that the function writes.
func (o *owner) ask(ctx context.Context, ask func(m *lease.Machine, now int64)) error {
	if !o.inspect(func(pl *partitionLoop) { ask(pl.machine, pl.now()) }).wait(ctx) {
		return errors.New("its owner has stopped or does not respond")
	}
	return nil
}

// extent is the offsets [first, end) of a partition that hold its counted messages.
type extent struct{ first, end int64 }
