package replica

import (
	"context"
	"time"

	"sqsgate/internal/retry"
)

// A database that is over its storage quota delays every write and then rejects it with OVERLOADED, while reads and
// schema operations still work. The catalog notices this when it writes to its own log.
const (
	// probeInterval is the minimum time between two test writes to the catalog log.
	probeInterval = 2 * time.Second
	// BlockedCheck is how often a call that waits for its record checks whether the catalog log still accepts writes.
	BlockedCheck = 250 * time.Millisecond
)

// Writable returns an error while the log does not accept records. The catalog learns this from its own records and
// from test writes; see Options.RequestsFailed.
func (l *Log) Writable() error { return l.appender.Blocked() }

// probeRecord returns a no-op record for test writes. It matches no queue, because real values of Incarnation are odd.
func probeRecord() Record { return Record{Op: OpFreed, Name: "write-probe", Incarnation: 2} }

// probeWrites queues a record without effect whenever there is a sign that writes fail. An idle,
// healthy gateway writes nothing.
func (l *Log) probeWrites(ctx context.Context) {
	probe, err := l.encode(new(probeRecord()))
	if err != nil || l.Await(ctx) != nil {
		return
	}
	for retry.Wait(ctx, probeInterval, nil) {
		if !l.appender.NeedsProbe(l.opts.RequestsFailed != nil && l.opts.RequestsFailed()) {
			continue
		}
		if seq, _, err := l.enqueue(probe); err == nil {
			l.Detach(seq) // nothing waits for the test record, but it stays queued
		}
	}
}
