package fetch

import (
	"cmp"
	"context"
	"errors"
	"time"

	"sqsgate/internal/ydb"
)

// maxCredit bounds the bytes that one read requests from the server.
const maxCredit = 1 << 20

// serve performs one read for a request. A request that the read does not complete stays queued for another read.
func (f *fetcher) serve(ctx context.Context, r *request) {
	from, credit := f.plan(r)
	reused := f.canContinue(r, from)
	err := f.read(ctx, r, from, credit, reused)
	if err == nil {
		return
	}
	f.closeSession()
	if reused {
		return // The session may have failed while it was idle, so retry with a new session.
	}
	f.pool.mu.Lock()
	defer f.pool.mu.Unlock()
	f.fail(err)
}

// canContinue reports whether the open session can be reused to read at the given offset. The session's end offset may be
// stale, so a request at or beyond that end needs a new session.
func (f *fetcher) canContinue(r *request, from int64) bool {
	if f.reader == nil || r.since > 0 {
		return false
	}
	_, end := f.reader.Bounds()
	return f.reader.Position() == from && r.from < end
}

// plan returns the offset at which to read for a request, and how many bytes to ask for.
func (f *fetcher) plan(r *request) (from, credit int64) {
	f.pool.mu.Lock()
	defer f.pool.mu.Unlock()
	if r.since > 0 {
		return r.from, 1 // Only one message is known to pass the time filter.
	}
	from = r.from
	switch {
	case r.reached > 0:
		from = min(r.reached, r.from)
	case r.log.searches > 0:
		from = f.extendDown(r.from, r.log.searches)
	}
	messages := min(r.upto-from, maxCredit)
	average := cmp.Or(f.average, r.log.size)
	// Asking for bytes beyond the last needed message could make the server read another storage blob.
	return from, min((messages-1)*average+1, maxCredit)
}

// extendDown returns where a backward search starts to read if offset is not cached. A read returns the rest of a storage
// blob, so small backward steps would fetch the same data repeatedly. The read therefore starts below the previous response,
// at a distance of twice that response's length. That distance is capped so that two such responses fit into the search's
// share of the cache. Pool.mu is held.
func (f *fetcher) extendDown(offset, searches int64) int64 {
	from := offset
	var floor int64
	for _, e := range f.extents {
		if e.first > offset {
			fitting := e.length * (f.pool.cache.Limit() / (2 * searches)) / e.bytes
			from = min(from, e.first-min(2*e.length, fitting))
		} else if e.next <= offset {
			floor = max(floor, e.next)
		}
	}
	return max(from, floor)
}

// read asks the server for the number of bytes given by credit, and receives until the server has no read in flight.
func (f *fetcher) read(ctx context.Context, r *request, from, credit int64, reuse bool) error {
	if !reuse {
		if err := f.openSession(ctx, from, r.since); err != nil {
			return err
		}
	}
	reader := f.reader
	defer reader.Processed()
	_, end := reader.Bounds()
	if r.from >= end {
		f.closeSession()
		f.completeAtEnd(r)
		return nil
	}
	if start := reader.Position(); start > from { // Retention has removed the offsets [from, start).
		f.publish(r, &response{from: from, next: start}, 0)
		if start > r.from {
			return nil
		}
		from = start
	}
	reader.Grant(credit - reader.Credit())
	for reader.Credit() > 0 && from < end {
		messages, cost, err := reader.Read()
		next := reader.Position()
		if _, ended := errors.AsType[*ydb.PartitionEndedError](err); ended {
			next = end
		} else if err != nil {
			return err
		}
		f.publish(r, &response{from: from, next: next, since: r.since, messages: messages}, cost)
		from = next
	}
	if from >= end || r.since > 0 {
		f.closeSession() // A later request needs a new session, with a current end offset and no time filter.
	}
	return nil
}

func (f *fetcher) openSession(ctx context.Context, from, since int64) error {
	f.closeSession()
	req := ydb.ReadRequest{Offset: from}
	if since > 0 {
		req.Since = time.UnixMilli(since)
	}
	reader, err := f.source(ctx, req)
	if err != nil {
		return err
	}
	reader.ExpectMessages()
	f.reader = reader
	return nil
}

func (f *fetcher) closeSession() {
	if f.reader != nil {
		f.reader.Close()
		f.reader = nil
	}
}
