package catalog

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strconv"
	"time"

	"sqsgate/internal/retry"
	"sqsgate/internal/ydb"
)

const (
	// partBytes is about the size of one record of a snapshot; a queue is not split.
	partBytes = 1 << 20
	// maxParts bounds the records of one snapshot that a reader puts together.
	maxParts = 1 << 16
	// snapshotTimeout bounds the wait for one part to come back.
	snapshotTimeout = 30 * time.Second
	// snapshotJitter keeps several gateways, which all find a snapshot due at the same
	// record, from writing one each.
	snapshotJitter = 200 * time.Millisecond
)

// snapshotPolicy says when a snapshot is due: after so many records, and as many bytes
// of records as the last one had, so that half of what is written is snapshots at most.
// All gateways begin to count at the first part of a snapshot, whichever of them writes it.
type snapshotPolicy struct {
	after   int
	records int
	bytes   int64
	stale   bool   // the last one must be written again before the server removes it
	current string // the last snapshot that was begun
	size    int64  // of its parts so far
}

// note counts a record of the log.
func (p *snapshotPolicy) note(r *record, size int) {
	switch {
	case r.Op != opSnapshot:
		p.records++
		p.bytes += int64(size)
	case r.Part == 0:
		*p = snapshotPolicy{after: p.after, current: r.Snapshot, size: int64(size)}
	case r.Snapshot == p.current:
		p.size += int64(size)
	}
}

func (p *snapshotPolicy) due() bool { return p.stale || p.records >= p.after && p.bytes >= p.size }

// staleCheck is how often a log that is not kept for ever is looked at.
const staleCheck = time.Hour

// grewStale makes a snapshot due when the last one, which this process saw begin at since,
// must be written again; of one from before its start it does not know the age.
func (c *Catalog) grewStale(last string, since time.Time) (string, time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.policy.current != last {
		last, since = c.policy.current, time.Now()
	}
	if kept := time.Duration(c.logKept.Load()); kept > 0 && time.Since(since) >= ydb.RewriteAfter(kept) {
		c.policy.stale = true
	}
	return last, since
}

// snapshots writes a snapshot whenever the tail finds one due, until ctx ends.
func (c *Catalog) snapshots(ctx context.Context) {
	check := time.NewTicker(staleCheck)
	defer check.Stop()
	last, since := "", time.Time{}
	for {
		select {
		case <-ctx.Done():
			return
		case <-check.C:
		case <-c.trySnap:
		}
		last, since = c.grewStale(last, since)
		if !retry.Wait(ctx, rand.N(snapshotJitter), nil) {
			return
		}
		if err := c.snapshot(ctx); err != nil && ctx.Err() == nil {
			c.metrics.snapshots.WithLabelValues("failed").Inc()
			c.logger.LogAttrs(ctx, slog.LevelWarn, "catalogue snapshot failed", slog.Any("error", err))
		}
	}
}

// snapshot appends the state, in parts, and moves the start of the log to the offset it
// was taken at. Records may come between and in between: a reader applies them to it.
func (c *Catalog) snapshot(ctx context.Context) error {
	c.mu.RLock()
	due := c.policy.due() && c.down == nil
	var whole record
	if due {
		whole = c.state.snapshot(c.position)
	}
	c.mu.RUnlock()
	if !due {
		return nil
	}
	parts := split(&whole, strconv.FormatUint(rand.Uint64(), 36))
	for i := range parts {
		if err := c.appendPart(ctx, &parts[i]); err != nil {
			return fmt.Errorf("part %d of %d: %w", i, len(parts), err)
		}
	}
	c.metrics.snapshots.WithLabelValues("kept").Inc()
	ctx, cancel := context.WithTimeout(ctx, snapshotTimeout)
	defer cancel()
	return c.server.commit(ctx, c.log, logConsumer, whole.Upto)
}

func (c *Catalog) appendPart(ctx context.Context, r *record) error {
	ctx, cancel := context.WithTimeout(ctx, snapshotTimeout)
	defer cancel()
	_, err := c.write(ctx, *r)
	return err
}

// split makes the parts of a snapshot.
func split(whole *record, id string) []record {
	empty := record{Op: opSnapshot, Upto: whole.Upto, Snapshot: id, Deployment: whole.Deployment}
	parts, last, size := []record{empty}, 0, 0
	room := func(bytes int) *record {
		if size += bytes; size > partBytes && size > bytes {
			parts = append(parts, empty)
			last, size = last+1, bytes
		}
		return &parts[last]
	}
	for i := range whole.Queues {
		p := room(whole.Queues[i].size())
		p.Queues = append(p.Queues, whole.Queues[i])
	}
	for i := range whole.Deleting {
		p := room(whole.Deleting[i].size())
		p.Deleting = append(p.Deleting, whole.Deleting[i])
	}
	for i := range whole.Forgotten {
		p := room(whole.Forgotten[i].size())
		p.Forgotten = append(p.Forgotten, whole.Forgotten[i])
	}
	for i := range whole.Tasks {
		p := room(whole.Tasks[i].size())
		p.Tasks = append(p.Tasks, whole.Tasks[i])
	}
	for i := range parts {
		parts[i].Part, parts[i].Parts = i, len(parts)
	}
	return parts
}

const storedOverhead = 300 // bytes of the names of fields and of numbers, about

// size is about the number of bytes that the queue takes in a record.
func (q *storedQueue) size() int {
	n := storedOverhead + len(q.Name)
	for _, m := range []map[string]string{q.Attributes, q.Tags} {
		for key, value := range m {
			n += len(key) + len(value) + 8
		}
	}
	return n
}

func (t *Task) size() int {
	return storedOverhead + len(t.ID) + len(t.Source) + len(t.Destination) + len(t.Reason) + len(t.Owner)
}
