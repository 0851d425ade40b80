package peers

import (
	"context"
	"runtime"
	"sync"
)

// outbox is the send queue of a stream. Entries that accumulate while a frame is being sent are
// batched into the next frame.
type outbox struct {
	mu      sync.Mutex
	entries []entry
	bytes   int
	closed  bool
	some    chan struct{}
}

func newOutbox() *outbox { return &outbox{some: make(chan struct{}, 1)} }

// put queues an entry. It returns false if more than limit bytes are already queued. Otherwise
// e.sent is called when the entry has been sent or discarded.
func (o *outbox) put(e entry, limit int) bool {
	o.mu.Lock()
	if o.bytes > limit {
		o.mu.Unlock()
		return false
	}
	if o.closed {
		o.mu.Unlock()
		e.over()
		return true
	}
	o.entries = append(o.entries, e)
	o.bytes += e.size()
	o.mu.Unlock()
	select {
	case o.some <- struct{}{}:
	default:
	}
	return true
}

// run sends until ctx ends or send fails.
func (o *outbox) run(ctx context.Context, send func(frame []byte) error) error {
	defer o.close()
	for {
		select {
		case <-o.some:
		case <-ctx.Done():
			return ctx.Err()
		}
		// A woken goroutine runs next. Yield, so that others can add their entries to this batch.
		runtime.Gosched()
		entries := o.take()
		for len(entries) > 0 {
			n := 1
			size := entries[0].size()
			for n < len(entries) && size+entries[n].size() <= maxFrame {
				size += entries[n].size()
				n++
			}
			err := send(frameOf(entries[:n], size))
			for i := range n {
				entries[i].over()
			}
			entries = entries[n:]
			if err != nil {
				for i := range entries {
					entries[i].over()
				}
				return err
			}
			o.mu.Lock()
			o.bytes -= size
			o.mu.Unlock()
		}
	}
}

func (o *outbox) take() []entry {
	o.mu.Lock()
	defer o.mu.Unlock()
	entries := o.entries
	o.entries = nil
	return entries
}

// close discards the queued entries and all later ones.
func (o *outbox) close() {
	o.mu.Lock()
	o.closed = true
	o.mu.Unlock()
	for _, e := range o.take() {
		e.over()
	}
}

func frameOf(entries []entry, size int) []byte {
	frame := make([]byte, 0, size)
	for i := range entries {
		frame = appendEntry(frame, &entries[i])
	}
	return frame
}
