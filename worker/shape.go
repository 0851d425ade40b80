package worker

import (
	"context"
	"math"
	"time"
)

const (
	// maxBulkRequested limits the messages that the receives of a backlog ask for at once. Their sizes are unknown, so
	// this bounds the memory if large messages follow small ones.
	maxBulkRequested = 250
	// bulkLinger fills the calls for a BulkHandler, whose changes arrive in bursts while all senders are free.
	bulkLinger = time.Millisecond
)

// shape is all that differs between the three kinds of handler.
type shape struct {
	// invoke calls the handler. If the result is valid, it gives the messages their outcomes and returns true.
	invoke func(ctx context.Context, batch []*delivery) bool

	pools   bool // The runs of several heads share a call. Otherwise each head has a call of its own.
	limit   load // of a full batch, which is also what a call of its own counts for
	ownCall int  // the most messages of a head's run in a call of its own

	maxRequested int           // by all receives together, during a backlog
	senders      int           // see batcher
	linger       time.Duration // see batcher
}

func (w *Worker) newShape() shape {
	s := shape{invoke: w.callSingle, limit: load{1, 1}, ownCall: 1, maxRequested: math.MaxInt, senders: senders(w.opts.Concurrency)}
	switch {
	case w.opts.BatchHandler != nil:
		s.invoke = w.callBatch
		s.ownCall = maxBatch
	case w.opts.BulkHandler != nil:
		s.invoke = w.callBulk
		s.pools = true
		s.limit = load{w.opts.BulkSize, w.opts.BulkBytes}
		s.maxRequested = maxBulkRequested
		s.senders = maxBulkRequested / maxBatch // The deletes keep up with the receives.
		s.linger = bulkLinger
	}
	return s
}
