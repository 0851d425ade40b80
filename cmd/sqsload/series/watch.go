package series

import (
	"context"
	"sync"
	"time"

	"sqsgate/internal/retry"
)

// askTimeout bounds one poll of a source.
const askTimeout = 5 * time.Second

// Watcher polls a source for the partitions, one poll at a time. It is not safe for concurrent use.
type Watcher struct {
	recorder *Recorder
	source   Source
	ctx      context.Context //nolint:containedctx // for the polls in progress; Close cancels it
	cancel   context.CancelFunc
	all      sync.WaitGroup
	asking   chan struct{} // closed when the last poll ends; nil before the first
}

// NewWatcher creates a watcher that reports to the recorder. Close stops it.
func NewWatcher(ctx context.Context, r *Recorder, source Source) *Watcher {
	w := &Watcher{recorder: r, source: source}
	w.ctx, w.cancel = context.WithCancel(ctx)
	return w
}

// Ask starts a poll unless one is in progress, and waits up to patience for the result. A result that
// arrives before Cut belongs to the current interval. After an error, the next Ask polls again, and
// the series keeps the last error.
func (w *Watcher) Ask(patience time.Duration) {
	if w.asking == nil || ended(w.asking) {
		done := make(chan struct{})
		w.asking = done
		w.all.Go(func() {
			defer close(done)
			w.poll()
		})
	}
	retry.Wait(w.ctx, patience, w.asking)
}

func ended(done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	default:
		return false
	}
}

func (w *Watcher) poll() {
	asking, cancel := context.WithTimeout(w.ctx, askTimeout)
	defer cancel()
	partitions, err := w.source.Partitions(asking)
	switch {
	case w.ctx.Err() != nil: // The run is over, so the poll may have been canceled.
	case err != nil:
		w.recorder.unseen(err)
	default:
		w.recorder.Observe(time.Now(), partitions)
	}
}

// Close cancels the poll in progress.
func (w *Watcher) Close() {
	w.cancel()
	w.all.Wait()
}
