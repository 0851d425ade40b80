package movetask

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/gateway/catalog"
)

const (
	// reportEvery is the interval at which the gateway that runs a task reports its progress.
	reportEvery = time.Second
	// pollEvery is the interval at which the catalog is polled for other gateways' tasks.
	pollEvery = time.Second
	// takeoverAfter is how long a task may go without a report before it is taken over.
	takeoverAfter = 10 * time.Second
)

// Options configures a Runner. Catalog is required.
type Options struct {
	Catalog *catalog.Catalog

	Logger     *slog.Logger          // nil discards the log
	Registerer prometheus.Registerer // nil leaves the metrics unregistered
}

// Runner runs the move tasks in the catalog. It is safe for
// concurrent use.
type Runner struct {
	catalog *catalog.Catalog
	logger  *slog.Logger
	metrics *metrics
	owner   string
	wake    chan struct{}

	mu      sync.Mutex
	running map[string]chan struct{} // by task ID; a send makes the worker check for a cancellation
}

// New creates a Runner.
func New(o Options) (*Runner, error) {
	if o.Catalog == nil {
		return nil, errors.New("movetask: the catalog is required")
	}
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	return &Runner{
		catalog: o.Catalog, logger: o.Logger, metrics: newMetrics(o.Registerer),
		owner: rand.Text(), wake: make(chan struct{}, 1), running: map[string]chan struct{}{},
	}, nil
}

// Start records a task that this Runner will run. It sets Owner and Started.
// See catalog.StartTask for the other fields of t and for the errors.
func (r *Runner) Start(ctx context.Context, t catalog.Task) (catalog.Task, error) {
	t.Owner = r.owner
	t.Started = r.catalog.ServerTime().UnixMilli()
	t, err := r.catalog.StartTask(ctx, t)
	if err == nil {
		poke(r.wake)
	}
	return t, err
}

// Cancel stops a task after its current batch of moves, which is interrupted if it lasts two more seconds. Errors are
// those of catalog.CancelTask.
func (r *Runner) Cancel(ctx context.Context, source, id string) (catalog.Task, error) {
	t, err := r.catalog.CancelTask(ctx, source, id)
	if err == nil {
		r.mu.Lock()
		interrupt := r.running[id]
		r.mu.Unlock()
		poke(interrupt)
	}
	return t, err
}

// poke signals c without blocking. Signals coalesce, and a nil channel is ignored.
func poke(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Run runs tasks with mover until ctx ends. Other gateways then take them over.
func (r *Runner) Run(ctx context.Context, mover Mover) error {
	if r.catalog.Await(ctx) != nil {
		return nil // shutting down
	}
	var workers sync.WaitGroup
	defer workers.Wait()
	ticker := time.NewTicker(pollEvery)
	defer ticker.Stop()
	sightings := map[string]sighting{}
	for {
		active := r.catalog.ActiveTasks()
		r.metrics.active.Set(float64(len(active)))
		for _, t := range active {
			if t.Owner != r.owner && !silent(sightings, t, time.Now()) {
				continue
			}
			interrupt := r.take(t.ID)
			if interrupt == nil {
				continue
			}
			workers.Go(func() {
				defer r.leave(t.ID)
				r.work(ctx, mover, t, interrupt)
			})
		}
		maps.DeleteFunc(sightings, func(id string, _ sighting) bool {
			return !slices.ContainsFunc(active, func(t catalog.Task) bool { return t.ID == id })
		})
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		case <-r.wake:
		}
	}
}

// sighting records when the latest progress report of another gateway's task was first seen.
type sighting struct {
	version int64
	at      time.Time
}

// silent reports whether the gateway that runs a task has reported no progress for too long.
func silent(seen map[string]sighting, t catalog.Task, now time.Time) bool {
	before, ok := seen[t.ID]
	if !ok || before.version != t.Version {
		seen[t.ID] = sighting{t.Version, now}
		return false
	}
	return now.Sub(before.at) >= takeoverAfter
}

// take marks a task as running and returns its wake-up channel, or nil if it is already running.
func (r *Runner) take(id string) chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.running[id] != nil {
		return nil
	}
	interrupt := make(chan struct{}, 1)
	r.running[id] = interrupt
	return interrupt
}

func (r *Runner) leave(id string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.running, id)
}
