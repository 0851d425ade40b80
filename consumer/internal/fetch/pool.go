package fetch

import (
	"container/list"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"sqsgate/internal/ydb"
)

// ErrClosed is returned by the reads of a Pool that is closed.
var ErrClosed = errors.New("the reads were stopped")

// Key identifies a partition.
type Key struct {
	Topic string
	// TopicID distinguishes the topic from an earlier one with the same path.
	TopicID   string
	Partition int64
}

// Pool reads partitions and caches their responses. It is safe for concurrent use.
type Pool struct {
	cacheBytes int64
	start      func(*fetcher) // runs its goroutine
	cancel     context.CancelFunc
	running    sync.WaitGroup

	mu       sync.Mutex
	closed   bool
	fetchers map[Key]*fetcher
	cached   list.List // of *response, the least recently used first
	bytes    int64     // of the cached responses
}

// NewPool returns a Pool, which the caller must Close. cacheBytes bounds the cached responses, apart from
// the newest one; 0 disables the cache.
func NewPool(cacheBytes int64) *Pool {
	ctx, cancel := context.WithCancel(context.Background())
	p := &Pool{cacheBytes: cacheBytes, cancel: cancel, fetchers: make(map[Key]*fetcher)}
	p.start = func(f *fetcher) {
		p.running.Go(func() { f.run(ctx) })
	}
	return p
}

// Close ends all reads and waits for their goroutines.
func (p *Pool) Close() {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	p.cancel()
	p.running.Wait()
}

// Log returns a view of a partition whose reads are not paced.
func (p *Pool) Log(key Key, source ydb.Source) Log {
	return Log{pool: p, key: key, source: source}
}

// read returns the result of a request, from the cache if possible.
func (p *Pool) read(ctx context.Context, r *request) (Result, error) {
	p.mu.Lock()
	if p.closed {
		p.mu.Unlock()
		return Result{}, ErrClosed
	}
	f := p.fetcherOf(r.log)
	if cached := f.lookUp(r); cached != nil {
		p.touch(cached)
		p.mu.Unlock()
		return cached.result(r), nil
	}
	if err := ctx.Err(); err != nil {
		p.mu.Unlock()
		return Result{}, err
	}
	r.done = make(chan struct{})
	f.requests = append(f.requests, r)
	f.wake()
	p.mu.Unlock()
	select {
	case <-r.done:
		return r.result, r.err
	case <-ctx.Done():
		p.mu.Lock()
		defer p.mu.Unlock()
		f.requests = slices.DeleteFunc(f.requests, func(other *request) bool { return other == r })
		return Result{}, ctx.Err()
	}
}

// fetcherOf returns the fetcher of a partition, and starts it if necessary. p.mu is held.
func (p *Pool) fetcherOf(l Log) *fetcher {
	f := p.fetchers[l.key]
	if f == nil {
		f = &fetcher{pool: p, key: l.key, source: l.source, woken: make(chan struct{}, 1)}
		p.fetchers[l.key] = f
		p.start(f)
	}
	return f
}

// touch notes that a cached response was used. p.mu is held.
func (p *Pool) touch(r *response) {
	r.used = time.Now()
	p.cached.MoveToBack(r.element)
}

// add caches a response, and evicts the least recently used ones. p.mu is held.
func (p *Pool) add(r *response) {
	if p.cacheBytes == 0 || len(r.messages) == 0 {
		return
	}
	for i := range r.messages {
		r.bytes += Size(&r.messages[i])
	}
	for p.bytes+r.bytes > p.cacheBytes && p.cached.Len() > 0 {
		oldest, _ := p.cached.Front().Value.(*response)
		p.remove(oldest)
	}
	r.used = time.Now()
	r.element = p.cached.PushBack(r)
	r.fetcher.responses = append(r.fetcher.responses, r)
	p.bytes += r.bytes
	if len(r.fetcher.responses) > maxResponses {
		p.remove(r.fetcher.leastRecentlyUsed())
	}
}

// remove evicts a response. p.mu is held.
func (p *Pool) remove(r *response) {
	r.fetcher.responses = slices.DeleteFunc(r.fetcher.responses, func(other *response) bool { return other == r })
	p.cached.Remove(r.element)
	p.bytes -= r.bytes
}
