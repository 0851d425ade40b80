package console

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/clock"
	"sqsgate/partition/writes"
)

const (
	// These limit background sampling of queues whose message counts need the topic server. For chartSpan after any page
	// view, each such queue is counted at most every storedInterval, and at most storedPerRound queues are counted per
	// sampleInterval.
	storedInterval = 30 * time.Second
	storedPerRound = 16
	// loadedTimeout limits the time for getting one queue's message counts from memory.
	loadedTimeout = 250 * time.Millisecond
	// These limit the background work that page views start. Message counts and DescribeTopic calls each get maxBatches
	// concurrent batches, plus one for a pass over all queues. A batch handles batchWorkers queues concurrently, and starts
	// no further queue after batchBudget.
	maxBatches   = 3
	batchWorkers = 4
	batchBudget  = 10 * time.Second
)

// sampler counts the messages of queues and records the results in its history. It counts a queue:
//
//   - every sampleInterval from memory, if the queue is in use on this gateway or was viewed within
//     chartSpan;
//   - at its owner, within the limits above, if memory is not enough for such a queue, because it
//     has a long backlog or no receiver on this gateway. Without a recent visit, sampleUnwatched
//     applies instead;
//   - with each live update of a page that shows it;
//   - otherwise only while the list of queues is shown, as sweepMaxAge describes.
//
// The owner counts a loaded queue from memory and the topic's offsets. It reads the first messages of
// an unloaded queue, and reuses that count for up to five minutes. Another gateway reads messages only
// if it cannot ask the owner.
type sampler struct {
	*history
	counter counter
	visited atomic.Int64 // when a page was last shown, as a clock.Steady value
	usage   usage        // as of the latest sampling round; only the round method uses it

	batches, sweeps, describes, describeSweeps, readerSweeps chan struct{} // semaphores for background batches

	// lifetime is canceled by close. The starting mutex keeps a batch from starting concurrently with close.
	lifetime context.Context
	cancel   context.CancelFunc
	starting sync.Mutex
	running  sync.WaitGroup
}

func newSampler(c counter, serverTime func() time.Time) *sampler {
	s := &sampler{
		history: newHistory(serverTime), counter: c,
		batches: make(chan struct{}, maxBatches), sweeps: make(chan struct{}, 1),
		describes: make(chan struct{}, maxBatches), describeSweeps: make(chan struct{}, 1), readerSweeps: make(chan struct{}, 1),
	}
	s.usage.at = time.Now()
	s.lifetime, s.cancel = context.WithCancel(context.Background())
	s.running.Go(func() {
		tick := time.NewTicker(sampleInterval)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				s.round(s.lifetime)
			case <-s.lifetime.Done():
				return
			}
		}
	})
	return s
}

func (s *sampler) close() {
	s.starting.Lock()
	s.cancel()
	s.starting.Unlock()
	s.running.Wait()
}

// visit records that somebody is using the console.
func (s *sampler) visit() { s.visited.Store(clock.Steady(time.Now())) }

// round samples the queues that have a chart, and forgets deleted queues. Some queues can be counted only by
// reading messages, which uses the database's quotas. Those reads happen only if the console was visited recently.
func (s *sampler) round(ctx context.Context) {
	watched := time.Since(clock.FromSteady(s.visited.Load())) < chartSpan
	previous := s.usage
	s.usage = usage{at: time.Now(), topics: make(map[string]bool)}

	exists := make(map[queueKey]bool)
	var stored []*catalog.Queue
	for q := range s.counter.All {
		key := keyOfQueue(q)
		exists[key] = true

		throttledAt, _ := s.counter.LastThrottled(q)
		s.noteThrottling(key, throttledAt)

		own := s.counter.OwnWrites(q)
		if hasSends(own) {
			s.usage.topics[q.Topic] = true
		}
		if ctx.Err() != nil || !s.follows(key, s.counter.InUse(q)) {
			continue
		}

		if hasSends(own) && !previous.topics[q.Topic] {
			s.beginSends(key, own.Process, time.Since(previous.at))
		}

		// While nobody views the console, other gateways are not asked for their send statistics. Drop their old totals, or all
		// their sends in the meantime would show as one spike at the next visit.
		s.addWrites(key, []writes.Report{own}, !watched)
		if !s.countLoaded(ctx, q) {
			stored = append(stored, q)
		}
	}
	s.keep(exists)

	if !watched {
		s.sampleUnwatched(ctx, stored)
		return
	}
	stored = s.due(stored, storedInterval-time.Second)
	s.count(ctx, stored[:min(len(stored), storedPerRound)], sampleInterval)
}

func (s *sampler) countLoaded(ctx context.Context, q *catalog.Queue) bool {
	ctx, cancel := context.WithTimeout(ctx, loadedTimeout)
	defer cancel()
	d, ok := s.counter.LoadedDepth(ctx, q)
	if ok {
		s.add(keyOfQueue(q), d, nil)
	}
	return ok
}

// due returns the queues whose message counts were last fetched at least maxAge ago, oldest first.
func (s *sampler) due(queues []*catalog.Queue, maxAge time.Duration) (due []*catalog.Queue) {
	tried := make(map[*catalog.Queue]time.Time)
	for _, q := range queues {
		if at := s.recorded(keyOfQueue(q)).tried; time.Since(at) >= maxAge {
			due = append(due, q)
			tried[q] = at
		}
	}
	slices.SortStableFunc(due, func(a, b *catalog.Queue) int { return tried[a].Compare(tried[b]) })
	return due
}

// count counts the queues' messages, calling the topic server if necessary, and skips queues that were
// counted within maxAge.
func (s *sampler) count(ctx context.Context, queues []*catalog.Queue, maxAge time.Duration) {
	inBatch(ctx, queues, func(q *catalog.Queue) {
		if key := keyOfQueue(q); s.claim(key, maxAge) {
			d, reports, err := s.counter.DepthAndWrites(ctx, q)
			s.addWrites(key, reports, err == nil)
			s.add(key, d, err)
		}
	})
}

// inBatch runs the callback for each queue, batchWorkers at a time. It skips the remaining queues once batchBudget has elapsed.
func inBatch(ctx context.Context, queues []*catalog.Queue, do func(*catalog.Queue)) {
	began := time.Now()
	var g errgroup.Group
	g.SetLimit(batchWorkers)
	for _, q := range queues {
		if ctx.Err() != nil || time.Since(began) >= batchBudget {
			break
		}
		g.Go(func() error {
			do(q)
			return nil
		})
	}
	_ = g.Wait() // No call returns an error.
}

// refresh updates the message counts that are older than maxAge, for up to maxQueues queues. It does nothing if the
// semaphore is full. If the wait time runs out, counting continues in the background, and the page's next refresh shows
// the results.
func (s *sampler) refresh(slots chan struct{}, queues []*catalog.Queue, maxQueues int, maxAge, wait time.Duration) {
	s.start(slots, wait, func() {
		due := s.due(queues, maxAge)
		s.count(s.lifetime, due[:min(len(due), maxQueues)], maxAge)
	})
}

// start runs a function in the background, and waits for it for at most the given time. It does nothing if the
// semaphore is full.
func (s *sampler) start(slots chan struct{}, wait time.Duration, batch func()) {
	select {
	case slots <- struct{}{}:
	default:
		return
	}
	done := make(chan struct{})
	s.starting.Lock()
	if s.lifetime.Err() != nil {
		s.starting.Unlock()
		return
	}
	s.running.Go(func() {
		defer close(done)
		defer func() { <-slots }()
		batch()
	})
	s.starting.Unlock()
	select {
	case <-done:
	case <-time.After(wait):
	}
}
