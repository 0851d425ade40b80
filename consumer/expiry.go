package consumer

import (
	"context"
	"log/slog"
	"time"

	"sqsgate/consumer/lease"
)

const (
	// expiryInterval is the shortest time between two appends that only record expiry, and
	// between two searches for the end of an expired backlog.
	expiryInterval = 5 * time.Second
	// expiredRunBytes is how much of an expired backlog is read before the rest is skipped.
	expiredRunBytes = 1 << 20
	// searchTimeout bounds a search for the end of an expired backlog.
	searchTimeout = 10 * time.Second
)

// expiry paces what an epoch does about expired messages. Times are ms since the epoch.
type expiry struct {
	unrecorded  bool // messages have expired that the journal does not know of
	nextRecord  int64
	nextSearch  int64
	nextConfirm int64     // when to confirm the retention period again; 0 if no message waits for that
	confirmed   time.Time // the start of the last catch-up that the machine was given
}

// due returns when expiry has to be recorded.
func (e *expiry) due() (int64, bool) { return e.nextRecord, e.unrecorded }

// Configure passes changed settings to a queue if it is open. A queue without requests would
// otherwise go on expiring messages by its old retention period.
func (c *Consumer) Configure(spec Spec) {
	if q, _ := c.lookUp(&spec); q != nil {
		q.configure(spec.Settings)
		q.assignment.poll() // The change may have added partitions.
	}
}

// recordExpiry journals expiry and gaps in the log when no other append would, so that the
// offset is committed and the server can free the space. The append also proves that this
// owner, whose retention period decided the expiry, has not been fenced.
func (ep *epoch) recordExpiry(now int64) {
	e := &ep.expiry
	finished := ep.finished()
	e.unrecorded = finished > ep.commits.sealed && !ep.pipeline.busy() && ep.machine.OpsDue() == 0
	due := now >= e.nextRecord || ep.owner.handingOff()
	if !e.unrecorded || !due {
		return
	}
	ep.machine.JournalFinished(ep.commits.sealed)
	ep.bodies.Sweep(finished)
	e.unrecorded = false
	e.nextRecord = now + expiryInterval.Milliseconds()
}

// skipExpired skips a long expired backlog. Reading it would take as long as
// receiving it, and meanwhile it would be counted and block the messages after it.
func (ep *epoch) skipExpired(now int64) {
	count, before := ep.machine.ExpiredRun()
	if count*ep.average < expiredRunBytes || now < ep.expiry.nextSearch {
		return
	}
	ep.expiry.nextSearch = now + expiryInterval.Milliseconds()
	from := ep.machine.Cursor()
	ep.spawn(func(ctx context.Context) {
		first, err := ep.firstSince(ctx, from, before)
		if err != nil {
			ep.log.Debug("cannot skip expired messages; reading them", slog.Any("error", err))
			return
		}
		ep.owner.inspect(func(serving *epoch) {
			if serving != ep {
				return
			}
			// Even if it skips nothing, the Gap resets the count of ExpiredRun.
			ep.input(ep.now(), lease.Input{Kind: lease.Gap, Upto: first})
			ep.readahead.skip(ep.machine.Cursor())
		})
	})
}

// firstSince returns an offset such that the messages from offset from up to it were all
// written before the given time, in ms.
func (ep *epoch) firstSince(ctx context.Context, from, ms int64) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	end, err := ep.source.End(ctx)
	if err != nil || end <= from {
		return from, err
	}
	last, err := ep.random.At(ctx, end-1)
	if err != nil || last == nil {
		return from, err
	}
	if last.WriteTime < ms {
		return end, nil // A seek would read the last blob to find nothing.
	}
	return ep.random.Seek(ctx, from, end, millis(ms))
}
