package fanout

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// ErrNotCreated means that a queue does not exist, but somebody may expect it to: its consumer exists, or any request
// would add that. Unless a dead-letter queue takes its messages, they wait until it is created, or until they expire.
var ErrNotCreated = errors.New("it does not exist, but its YDB topic does; create or declare the queue")

// miss records a check that did not find a queue.
type miss struct {
	below      int64 // how far the SNS partition had been read when the check began
	notCreated bool  // the check returned ErrNotCreated
}

// unknownQueueError names a queue that must be looked up, with delivery.resolve, before the next message can be handled.
type unknownQueueError string

func (e unknownQueueError) Error() string { return "queue " + string(e) + " is not looked up" }

// lookUp returns a queue, or nil if it does not exist. The result may be slightly stale.
func (d *delivery) lookUp(ctx context.Context, name string) (*Target, error) {
	if t, known := d.targets[name]; known {
		return t, nil
	}
	t, err := d.queues.Lookup(ctx, name)
	if err != nil {
		return nil, fmt.Errorf("looking up queue %s: %w", name, err)
	}
	if d.targets == nil {
		d.targets = make(map[string]*Target, 1)
	}
	d.targets[name] = t
	return t, nil
}

// resolve looks up a destination queue. If the queue is already believed to be missing, it checks again without caches,
// because dropping or dead-lettering a message cannot be undone. The callback returns how far the SNS partition has
// been read.
func (d *delivery) resolve(ctx context.Context, name string, head func() int64) error {
	if _, known := d.targets[name]; !known {
		_, err := d.lookUp(ctx, name)
		return err
	}

	var covered int64
	urgent := d.settings.DeadLetters != ""
	t, err := d.queues.Recheck(ctx, name, urgent, func() { covered = head() })
	notCreated := errors.Is(err, ErrNotCreated)
	if err != nil && !notCreated {
		return fmt.Errorf("looking up queue %s: %w", name, err)
	}
	d.targets[name] = t
	if t != nil {
		return nil
	}

	if len(d.misses) > keptTargets || d.misses == nil { // Drop the entries of former dead-letter queues.
		d.misses = make(map[string]miss, 1)
	}
	d.misses[name] = miss{below: covered, notCreated: notCreated}
	return nil
}

// missedAfter reports whether the queue was found missing by a check that began after the message p was read.
func (d *delivery) missedAfter(name string, p *Publication) bool {
	return p.Offset < d.misses[name].below
}

// endangersLater reports whether a message that is undeliverable for a reason must stop waiting, because it is in the last
// eighth of its retention, and the messages behind it would expire with it although an existing queue may take them.
func (d *delivery) endangersLater(p *Publication, reason error, now time.Time) bool {
	wasRejected := !errors.Is(reason, errNoQueue) || d.rejected[p.Offset].deadLetters != nil
	retention := d.settings.Retention
	return wasRejected && retention > 0 && d.settings.hasWaited(p, retention-retention/8, now)
}

// awaitQueue returns an error if a message that is about to be dropped must wait for its queue or dead-letter queue
// instead.
func (d *delivery) awaitQueue() error {
	for _, name := range []string{d.settings.Queue, d.settings.DeadLetters} {
		if to, known := d.targets[name]; known && to == nil && d.misses[name].notCreated {
			delete(d.misses, name) // The next attempt checks the name again.
			return d.notCreatedError(name)
		}
	}
	return nil
}

// notCreatedError returns the ErrNotCreated for a queue, with its remedies. If the dead-letter queue denies the message
// meanwhile, it returns a *deniedError. A removal does not wait for that, but any change of a queue or a policy
// withdraws it at once.
func (d *delivery) notCreatedError(name string) error {
	waitsFor := func(remedy string) error {
		return fmt.Errorf("the messages wait for queue %s: %w, or %s", name, ErrNotCreated, remedy)
	}

	deadLetters := d.targets[d.settings.DeadLetters]
	switch {
	case deadLetters.denies():
		return &deniedError{Access: deadLetters.Access, missingQueue: waitsFor("unsubscribe")}
	case name == d.settings.Queue && deadLetters == nil:
		return waitsFor("unsubscribe")
	}
	return waitsFor("remove the RedrivePolicy") // A removal fails while one of the two queues exists.
}

// headOffset returns the next offset to read from the partition.
func (d *dispatcher) headOffset() int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.head.offset
}
