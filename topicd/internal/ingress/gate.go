package ingress

import (
	"context"
	"sync"
)

// Gate bounds the bytes in flight. It admits a caller while fewer than max bytes are taken, so a single message
// larger than max still passes.
type Gate struct {
	max int64

	mu    sync.Mutex
	taken int64
	wait  chan struct{} // closed when there is room; nil while no call waits
}

// NewGate returns a Gate for maxBytes.
func NewGate(maxBytes int64) *Gate { return &Gate{max: maxBytes} }

// Acquire takes n bytes, and waits for room if there is none. It returns context.Canceled if stop is closed
// first, and the error of ctx if ctx ends first.
func (g *Gate) Acquire(ctx context.Context, stop <-chan struct{}, n int64) error {
	for {
		g.mu.Lock()
		if g.taken < g.max {
			g.taken += n
			g.mu.Unlock()
			return nil
		}
		if g.wait == nil {
			g.wait = make(chan struct{})
		}
		wait := g.wait
		g.mu.Unlock()
		select {
		case <-wait:
		case <-stop:
			return context.Canceled
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Free returns n bytes that were taken.
func (g *Gate) Free(n int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.taken -= n
	if g.wait != nil && g.taken < g.max {
		close(g.wait)
		g.wait = nil
	}
}

// TryAcquire is the non-blocking form of Acquire.
func (g *Gate) TryAcquire(n int64) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.taken >= g.max {
		return false
	}
	g.taken += n
	return true
}
