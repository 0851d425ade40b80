package store

import (
	"context"
	"slices"
	"sync"
)

// Op is one unit of the commit queue.
type Op interface {
	// Size is the number of payload bytes the op holds while it waits.
	Size() int
	// Room is the free disk space that the op needs.
	Room() Room
	// Apply performs the op and writes to the batch. The committer calls it once, in the order of Submit. It
	// must not block.
	Apply(b *Batch)
	// Done is called once and must not block. err is nil if everything that Apply wrote is durable. It wraps
	// ErrDiskFull if Apply was not called for lack of disk space, and ErrFailed or ErrClosed if the outcome is
	// unknown.
	Done(err error)
}

// queue is the bounded queue of the committer.
type queue struct {
	maxOps   int
	maxBytes int64
	ready    chan struct{} // holds a token when ops may be waiting

	mu     sync.Mutex
	ops    []Op
	bytes  int64
	closed bool
	held   func(Op) bool // as passed to the last take
	space  chan struct{} // closed when ops were taken; nil while no call waits
}

func newQueue(maxOps int, maxBytes int64) *queue {
	return &queue{maxOps: maxOps, maxBytes: maxBytes, ready: make(chan struct{}, 1)}
}

// put appends op, and blocks while the queue is full. An op larger than maxBytes is accepted when the queue is
// empty. Held ops do not block the others, which free the space that they wait for.
func (q *queue) put(ctx context.Context, stop <-chan struct{}, op Op) error {
	size := int64(op.Size())
	for {
		q.mu.Lock()
		if q.closed {
			q.mu.Unlock()
			return ErrClosed
		}
		if q.accepts(op, size) {
			q.ops = append(q.ops, op)
			q.bytes += size
			q.mu.Unlock()
			q.wake()
			return nil
		}
		if q.space == nil {
			q.space = make(chan struct{})
		}
		space := q.space
		q.mu.Unlock()
		select {
		case <-space:
		case <-stop:
			return ErrFailed
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// accepts reports whether op can be appended now. The caller holds mu.
func (q *queue) accepts(op Op, size int64) bool {
	fits := len(q.ops) < q.maxOps && q.bytes+size <= q.maxBytes
	if fits || len(q.ops) == 0 {
		return true
	}
	return q.held != nil && !q.held(op)
}

// take moves waiting ops into dst, up to about maxBytes of payload. It leaves the ops for which held, unless it is
// nil, returns true.
func (q *queue) take(dst []Op, maxBytes int64, held func(Op) bool) (ops []Op, closed bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	var n, kept int
	var taken int64
	for ; n < len(q.ops) && (n == 0 || taken < maxBytes); n++ {
		if op := q.ops[n]; held != nil && held(op) {
			q.ops[kept] = op
			kept++
		} else {
			dst = append(dst, op)
			taken += int64(op.Size())
		}
	}
	if n < len(q.ops) {
		q.wake()
	}
	beganHolding := held != nil && q.held == nil
	if n > kept || beganHolding {
		q.admit()
	}
	q.ops = slices.Delete(q.ops, kept, n)
	q.bytes -= taken
	q.held = held
	return dst, q.closed && len(q.ops) == 0
}

// admit makes the blocked calls of put try again. The caller holds mu.
func (q *queue) admit() {
	if q.space != nil {
		close(q.space)
		q.space = nil
	}
}

// close rejects further ops. Those already queued can still be taken.
func (q *queue) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
	q.admit()
	q.wake()
}

// wake starts a round of the committer.
func (q *queue) wake() { signal(q.ready) }

// signal puts a token into c unless it holds one.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
