package load

import (
	"context"
	"slices"
	"sync"
	"time"
)

// pool holds the workers of a run. It can grow while they work.
type pool struct {
	mu          sync.Mutex
	workers     []*worker
	interrupted bool
}

// add returns a new worker, or nil if the pool is full or interrupted.
func (p *pool) add(r *run) *worker {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.interrupted || len(p.workers) == r.options.connectionLimit {
		return nil
	}

	w := newWorker(r, len(p.workers))
	p.workers = append(p.workers, w)
	return w
}

func (p *pool) all() []*worker {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.workers)
}

// interrupt fails the calls in progress and all later ones.
func (p *pool) interrupt() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.interrupted = true
	for _, w := range p.workers {
		w.conn.Interrupt()
	}
}

func (p *pool) close() {
	for _, w := range p.all() {
		_ = w.conn.Close() // no request is in flight
	}
}

// phase lets every worker repeat a step until the end, and waits for all. It adds the workers that a
// schedule needs. prepare is called once for each worker, and returns its step.
func (r *run) phase(ctx context.Context, pace *pacer, end time.Time, prepare func(*worker) func(time.Time) bool) {
	var all sync.WaitGroup
	start := func(w *worker) {
		w.backoff = 0
		all.Go(func() { w.work(ctx, pace, end, prepare(w)) })
	}

	workers := r.pool.all()
	pace.free.Store(int64(len(workers)))
	if pace.rate > 0 {
		pace.grow = func() {
			if pace.exhausted.Load() != nil {
				return
			}
			if w := r.pool.add(r); w != nil {
				pace.free.Add(1)
				start(w)
			}
		}
	}

	for _, w := range workers {
		start(w)
	}
	all.Wait()
}
