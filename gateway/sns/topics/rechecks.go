package topics

import (
	"context"
	"maps"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"sqsgate/internal/retry"
)

// Before messages are dropped because their queue is missing, the queue is looked up once more. One lookup covers all
// messages read so far, so these rate limits add latency but do not limit throughput.
const (
	// recheckRate limits the lookups of missing queues per second in total, and queueRecheckRate limits them per queue.
	recheckRate      = 50
	queueRecheckRate = 4
	// recheckPoll is how often a lookup that waits for the rate limiter checks whether its queue has appeared in the catalog.
	recheckPoll = 200 * time.Millisecond
)

// rechecks rate-limits the checks of missing queues. All callers that wait for the same queue share one check.
type rechecks struct {
	known func(name string) bool // reports whether the catalog's memory has a queue
	all   *rate.Limiter

	mu      sync.Mutex
	waiting map[string]*recheck // the checks that have not begun
	byQueue map[string]*rate.Limiter
	pruned  time.Time
}

// recheck is one lookup of a missing queue, shared by all callers that wait for it.
type recheck struct {
	begins  []func() // callbacks of the callers that share the check
	done    chan struct{}
	missing bool
}

func newRechecks(known func(name string) bool) *rechecks {
	return &rechecks{
		known:   known,
		all:     rate.NewLimiter(recheckRate, recheckRate),
		waiting: make(map[string]*recheck),
		byQueue: make(map[string]*rate.Limiter),
	}
}

// share merges concurrent lookups of a queue into one, like singleflight, and reports whether the queue is missing. The
// first caller waits for the rate limiters, calls every caller's begins(), and then runs check(). If that fails or
// finds the queue, the other callers get false and no error.
func (r *rechecks) share(ctx context.Context, name string, begins func(), check func() (bool, error)) (missing bool, err error) {
	shared, own := r.join(name, begins)
	if own == nil {
		select {
		case <-shared.done:
			return shared.missing, nil
		case <-ctx.Done():
			return false, ctx.Err()
		}
	}
	defer close(shared.done)

	hasTurn := r.await(ctx, name, own) && r.await(ctx, name, r.all)
	r.mu.Lock()
	delete(r.waiting, name)
	r.mu.Unlock()
	if !hasTurn {
		return false, ctx.Err()
	}

	for _, notify := range shared.begins {
		notify()
	}
	shared.missing, err = check()
	return shared.missing, err
}

// join adds the caller to the next check of a queue. The first caller also gets the queue's limiter.
func (r *rechecks) join(name string, begins func()) (*recheck, *rate.Limiter) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if next := r.waiting[name]; next != nil {
		next.begins = append(next.begins, begins)
		return next, nil
	}

	if time.Since(r.pruned) >= absentFor {
		r.pruned = time.Now()
		maps.DeleteFunc(r.byQueue, func(_ string, l *rate.Limiter) bool { return l.Tokens() >= queueRecheckRate })
	}
	if r.byQueue[name] == nil {
		r.byQueue[name] = rate.NewLimiter(queueRecheckRate, queueRecheckRate)
	}

	next := &recheck{begins: []func(){begins}, done: make(chan struct{})}
	r.waiting[name] = next
	return next, r.byQueue[name]
}

// await waits for a token from the limiter, or until the catalog has the queue. It returns false if ctx ends first.
func (r *rechecks) await(ctx context.Context, name string, limiter *rate.Limiter) bool {
	turn := limiter.Reserve()
	for turn.Delay() > 0 && !r.known(name) {
		if !retry.Wait(ctx, min(turn.Delay(), recheckPoll), nil) {
			turn.Cancel()
			return false
		}
	}
	return true
}
