package teststack

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Link is a simulated network connection. Holding it delays messages, and cutting it aborts the calls that use it.
type Link struct {
	Lag atomic.Int64 // delay of the topic server's stream messages, in ns
	// Broken counts the calls and connections that cuts have ended.
	Broken atomic.Int64
	// filter sees every request to the topic server and every stream message; see Intercept.
	filter atomic.Pointer[filter]

	mu   sync.Mutex
	shut chan struct{} // closed when it opens; nil while it is open
	hit  func()        // called for each message that waits for shut
	life context.Context
	kill context.CancelFunc
	open map[*linkedStream]string // the method of each stream to the topic server
}

// NewLink returns a link without faults.
func NewLink() *Link {
	l := &Link{open: make(map[*linkedStream]string)}
	l.life, l.kill = context.WithCancel(context.Background())
	return l
}

// ErrLinkCut is the error of a call over a link that is cut.
var ErrLinkCut = status.Error(codes.Unavailable, "the link is cut")

// ErrOverloaded is the error with which a filter makes the server reject a write request.
var ErrOverloaded = errors.New("the write is rejected")

// Hold delays all messages until open is called.
func (l *Link) Hold() (open func()) { return l.HoldCounting(func() {}) }

// HoldCounting is like [Link.Hold], and calls hit for each message that it delays.
func (l *Link) HoldCounting(hit func()) (open func()) {
	shut := make(chan struct{})
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.shut != nil {
		return func() {} // already held by another fault
	}

	l.shut, l.hit = shut, hit
	return sync.OnceFunc(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.shut = nil
		close(shut)
	})
}

// Cut aborts the calls in progress, and fails new ones until [Link.Mend] is called.
func (l *Link) Cut() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.kill()
}

// Mend ends a cut.
func (l *Link) Mend() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.life.Err() != nil {
		l.life, l.kill = context.WithCancel(context.Background())
	}
}

// filter may delay a message between one gateway and the topic server, or end its call with an error.
// path is the topic of a stream, and "" in a unary call.
type filter func(ctx context.Context, path string, m any) error

// Intercept passes each request and stream message to f, which may delay it or end its call with an error. f replaces any
// earlier filter, and applies until remove is called.
func (l *Link) Intercept(f filter) (remove func()) {
	l.filter.Store(&f)
	return func() { l.filter.CompareAndSwap(&f, nil) }
}

// Sessions counts the streams of a method that the gateway keeps open, by topic.
func (l *Link) Sessions(method string) map[string]int {
	l.mu.Lock()
	defer l.mu.Unlock()
	counts := make(map[string]int)
	for s, m := range l.open {
		if path := s.path.Load(); m == method && path != nil && s.ctx.Err() == nil {
			counts[*path]++
		}
	}
	return counts
}

func (l *Link) inspect(ctx context.Context, path string, m any) error {
	if f := l.filter.Load(); f != nil {
		return (*f)(ctx, path, m)
	}
	return nil
}

func (l *Link) now() context.Context {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.life
}

// track lists a stream as open until the returned function is called.
func (l *Link) track(s *linkedStream, method string) (remove func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open[s] = method
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.open, s)
	}
}

// isClear reports whether the link has no fault, so that a message may take the direct path around it.
func (l *Link) isClear(life context.Context) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return life.Err() == nil && l.shut == nil && l.Lag.Load() == 0 && l.filter.Load() == nil
}

// pass waits until the link lets through a message that was sent in the given life of the link.
func (l *Link) pass(ctx, life context.Context) error {
	for {
		l.mu.Lock()
		shut, hit := l.shut, l.hit
		l.mu.Unlock()
		switch {
		case life.Err() != nil:
			l.Broken.Add(1)
			return ErrLinkCut
		case shut == nil:
			return ctx.Err()
		}
		hit()
		select {
		case <-shut:
		case <-life.Done():
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
