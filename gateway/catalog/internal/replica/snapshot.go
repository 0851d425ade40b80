package replica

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
	// partBytes is the approximate size of one part of a snapshot. A queue never spans parts.
	partBytes = 1 << 20
	// maxParts bounds the number of parts that a reader assembles into one snapshot.
	maxParts = 1 << 16
	// snapshotTimeout bounds the wait for one part to be read back.
	snapshotTimeout = 30 * time.Second
	// snapshotJitter bounds the random delay before a snapshot. A snapshot becomes due on all gateways at the same
	// record, and the delay makes it unlikely that they all write one.
	snapshotJitter = 200 * time.Millisecond
)

// snapshotPolicy decides when a snapshot is due. The records since the last snapshot must reach a minimum number, and
// must be at least as large in total as that snapshot. Snapshots are therefore at most half of the bytes written. All
// gateways reset their counts at the first part of a snapshot, regardless of its writer.
type snapshotPolicy struct {
	after   int
	records int
	bytes   int64
	stale   bool   // the last snapshot must be replaced, for example before the server removes it
	current string // ID of the last snapshot that was started
	size    int64  // bytes of that snapshot's parts so far
}

func (p *snapshotPolicy) note(r *Record, size int) {
	switch {
	case r.Op != OpSnapshot:
		p.records++
		p.bytes += int64(size)
	case r.Part == 0:
		*p = snapshotPolicy{after: p.after, current: r.Snapshot, size: int64(size)}
	case r.Snapshot == p.current:
		p.size += int64(size)
	}
}

func (p *snapshotPolicy) due() bool {
	grown := p.records >= p.after && p.bytes >= p.size
	return p.stale || grown
}

// staleCheck is how often the age of the last snapshot is checked, for a log with finite retention.
const staleCheck = time.Hour

// SetRetention tells the snapshot writer how long the server retains the log's records; 0 means forever.
func (l *Log) SetRetention(kept time.Duration) { l.logKept.Store(int64(kept)) }

// checkStale requests a new snapshot before retention removes the last one. It takes and returns the last snapshot's ID
// and the time when this process first saw it. The age of a snapshot from before the process started is unknown.
func (l *Log) checkStale(last string, since time.Time) (string, time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.policy.current != last {
		last = l.policy.current
		since = time.Now()
	}
	if kept := time.Duration(l.logKept.Load()); kept > 0 && time.Since(since) >= ydb.RewriteAfter(kept) {
		l.policy.stale = true
	}
	return last, since
}

// snapshots writes a snapshot whenever the catalog log reader finds one due, until ctx ends.
func (l *Log) snapshots(ctx context.Context) {
	check := time.NewTicker(staleCheck)
	defer check.Stop()
	last := ""
	since := time.Time{}
	for {
		select {
		case <-ctx.Done():
			return
		case <-check.C:
		case <-l.trySnap:
		}
		last, since = l.checkStale(last, since)
		if !retry.Wait(ctx, rand.N(snapshotJitter), nil) {
			return
		}
		if err := l.snapshot(ctx); err != nil && ctx.Err() == nil {
			l.metrics.snapshots.WithLabelValues("failed").Inc()
			l.logger.LogAttrs(ctx, slog.LevelWarn, "catalog snapshot failed", slog.Any("error", err))
		}
	}
}

// snapshot appends the state in parts, and commits the offset at which it was taken. Other records
// may be written before and between the parts; a reader applies them on top of the snapshot.
func (l *Log) snapshot(ctx context.Context) error {
	l.mu.RLock()
	due := l.policy.due() && l.down == nil
	var whole Record
	if due {
		whole = l.state.snapshot(l.position)
	}
	l.mu.RUnlock()
	if !due {
		return nil
	}
	parts := split(&whole, strconv.FormatUint(rand.Uint64(), 36))
	for i := range parts {
		if err := l.appendPart(ctx, &parts[i]); err != nil {
			return fmt.Errorf("part %d of %d: %w", i, len(parts), err)
		}
	}
	l.metrics.snapshots.WithLabelValues("kept").Inc()
	ctx, cancel := context.WithTimeout(ctx, snapshotTimeout)
	defer cancel()
	return l.server.Commit(ctx, l.topic, ConsumerName, 0, whole.Upto)
}

func (l *Log) appendPart(ctx context.Context, r *Record) error {
	ctx, cancel := context.WithTimeout(ctx, snapshotTimeout)
	defer cancel()
	_, err := l.Append(ctx, *r)
	return err
}

func split(whole *Record, id string) []Record {
	empty := Record{Op: OpSnapshot, Upto: whole.Upto, Snapshot: id, Deployment: whole.Deployment, ARNSettings: whole.ARNSettings, Protocol: whole.Protocol}
	empty.Enforcement = whole.Enforcement
	parts := []Record{empty}
	last := 0
	size := 0
	room := func(bytes int) *Record {
		size += bytes
		if size > partBytes && size > bytes {
			parts = append(parts, empty)
			last++
			size = bytes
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
	for i := range whole.Orphaned {
		p := room(whole.Orphaned[i].size())
		p.Orphaned = append(p.Orphaned, whole.Orphaned[i])
	}
	for i := range whole.Tasks {
		p := room(whole.Tasks[i].size())
		p.Tasks = append(p.Tasks, whole.Tasks[i])
	}
	for _, own := range whole.OwnTopics {
		p := room(own.size())
		p.OwnTopics = append(p.OwnTopics, own)
	}
	for i := range parts {
		parts[i].Part = i
		parts[i].Parts = len(parts)
	}
	return parts
}

const (
	storedOverhead = 300 // approximate bytes of field names and numbers
	offsetBytes    = 32  // approximate bytes of a partition ID with its offset
)

// size estimates the encoded size of the queue in bytes.
func (q *storedQueue) size() int {
	n := storedOverhead + len(q.Name) + offsetBytes*len(q.Start)
	if q.SNS != nil {
		n += storedOverhead + len(q.SNS.Topic) + offsetBytes*(len(q.SNS.Start)+len(q.SNS.Cut))
	}
	for _, m := range []map[string]string{q.Attributes, q.Tags} {
		for key, value := range m {
			n += len(key) + len(value) + 8
		}
	}
	return n
}

func (t *OwnTopic) size() int {
	n := storedOverhead + len(t.Path)
	for _, q := range t.Deleted {
		n += len(q.Consumer) + offsetBytes*(1+len(q.Ends))
	}
	return n
}

func (t *Task) size() int {
	return storedOverhead + len(t.ID) + len(t.Source) + len(t.Destination) + len(t.Reason) + len(t.Replay) + len(t.Cursor) + len(t.Plan) + len(t.Owner)
}
