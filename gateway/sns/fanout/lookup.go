package fanout

import (
	"context"
	"fmt"
)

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
	if err != nil {
		return fmt.Errorf("looking up queue %s: %w", name, err)
	}
	d.targets[name] = t
	if t != nil {
		return nil
	}

	if len(d.missedBelow) > keptTargets || d.missedBelow == nil { // Drop the entries of former dead-letter queues.
		d.missedBelow = make(map[string]int64, 1)
	}
	d.missedBelow[name] = covered
	return nil
}

// missedAfter reports whether the queue was found missing by a check that began after the message p was read.
func (d *delivery) missedAfter(name string, p *Publication) bool {
	return p.Offset < d.missedBelow[name]
}

// headOffset returns the next offset to read from the partition.
func (d *dispatcher) headOffset() int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.head.offset
}
