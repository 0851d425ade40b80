package peers

import (
	"context"
	"runtime"
	"sync"
)

// outbox holds what is to be sent on a stream. Whatever has gathered while a frame was sent
// shares the next one.
type outbox struct {
	mu      sync.Mutex
	entries []entry
	bytes   int
	closed  bool
	some    chan struct{}
}

func newOutbox() *outbox { return &outbox{some: make(chan struct{}, 1)} }

// put adds an entry; false = there are more bytes than limit. Its sent is called when it has
// been sent or never will be.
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
	o.entries, o.bytes = append(o.entries, e), o.bytes+e.size()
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
		// A goroutine that is woken runs next, ahead of those that are about to put their entries.
		runtime.Gosched()
		entries := o.take()
		for len(entries) > 0 {
			n, size := 1, entries[0].size()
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

// close gives up what is not sent, and what comes.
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
