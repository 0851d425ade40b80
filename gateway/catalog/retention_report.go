package catalog

import (
	"context"
	"log/slog"
	"strconv"
	"time"

	"sqsgate/gateway/catalog/internal/replica"
	"sqsgate/internal/ydb"
)

// A topic can remove unread messages before MessageRetentionPeriod ends. A queue then reports the shorter period, so that
// clients and alerts see how long a message really lasts. Nothing stores that period, and nothing expires by it.

const (
	// shortestReported is the shortest MessageRetentionPeriod that SQS allows.
	shortestReported = time.Minute
	// shortfallMaxAge is how long a shorter period is reported before the topic is described again. Another gateway can
	// end the shortfall at any time. A new shortfall is found by the periodic check (keepCheckInterval).
	shortfallMaxAge = time.Minute
)

// reported returns the MessageRetentionPeriod to report for q. A topic with a storage limit removes messages by size, so
// no period describes it.
func (s shortfall) reported(q *Queue) time.Duration {
	promised := replica.RetentionOf(q.Attributes)
	if s == (shortfall{}) || s.storageMiB > 0 {
		return promised
	}
	return min(promised, max(s.kept, shortestReported))
}

// KnownRetention returns the MessageRetentionPeriod of q in seconds, or the time for which its topic keeps unread
// messages if that is known to be shorter. It does no I/O.
func (c *Catalog) KnownRetention(q *Queue) int64 {
	return int64(c.watch.lastShortfall(q).reported(q) / time.Second)
}

// ReportedRetention is like KnownRetention, but first describes the topic if this gateway has never done so, or if the
// last shortfall that it found may have ended. It waits at most keepCheckWait for that.
func (c *Catalog) ReportedRetention(ctx context.Context, q *Queue) int64 {
	if c.watch.needsReport(q) {
		ctx, cancel := context.WithTimeout(ctx, checkTime(ctx, keepCheckWait))
		defer cancel()

		if _, _, err := c.InspectTopic(ctx, q); err != nil {
			c.watch.postponeReport(q)
			c.logger.LogAttrs(ctx, slog.LevelDebug, "cannot check how long a topic keeps unread messages", slog.String("queue", q.Name), slog.Any("error", err))
		}
	}
	return c.KnownRetention(q)
}

// IsReportedRetention reports whether a client's MessageRetentionPeriod, in canonical form, is the shorter period that q
// reports because of its topic. The client has then probably read the value, and has not chosen it. The errors are those
// of TopicAttributes.
func (c *Catalog) IsReportedRetention(ctx context.Context, q *Queue, value string) (bool, error) {
	if !shortens(q, value) {
		return false, nil
	}

	t, err := c.DescribeSettings(ctx, q)
	if err != nil {
		return false, err
	}
	return inSeconds(shortfallOf(q, t).reported(q)) == value, nil
}

// TopicRetentionAfter returns the shortest retention period to which setting these attributes of q can lower its topic's,
// and which consumer needs that period. It changes nothing. The errors are those of TopicAttributes.
func (c *Catalog) TopicRetentionAfter(ctx context.Context, q *Queue, set map[string]string) (period time.Duration, reason string, err error) {
	t, err := c.DescribeSettings(ctx, q)
	if err != nil {
		return 0, "", err
	}
	e := &replica.Entry{Queue: *q}
	e.Attributes = replica.Merged(q.Attributes, set, nil)
	own := c.retainer.needAfterSet(e, false)
	p, err := c.retainer.planFor(t, e, own)
	asked := Edit{Set: set}.lowers(q.Attributes)

	// Another application's topic need not show what the server supports, so assume the case that shortens more.
	if ydb.SupportsAvailability(t) || (!q.OnOwnTopic() && asked == lowersAll) {
		p.assume(p.longerAvailability(q.Consumer))
	}
	period, reason = p.shortened(own, asked)
	if queue := c.retainer.dependentQueue(p, e); queue != "" && period < p.period() {
		return p.period(), "the queue " + queue + " has no " + attrRetention + ", and could lose old messages", err
	}
	return period, reason, err
}

// shortens reports whether value is a MessageRetentionPeriod below that of q.
func shortens(q *Queue, value string) bool {
	return value != "" && replica.RetentionOf(map[string]string{attrRetention: value}) < replica.RetentionOf(q.Attributes)
}

func inSeconds(d time.Duration) string { return strconv.FormatInt(int64(d/time.Second), 10) }

// namedPeriods holds the attributes of a queue whose change can end a shortfall.
type namedPeriods struct{ queue, topic string }

func periodsOf(q *Queue) namedPeriods {
	return namedPeriods{queue: q.Attributes[attrRetention], topic: q.Attributes[attrTopicRetention]}
}

// lastShortfall returns the result of the queue's last retention check, unless MessageRetentionPeriod has been set since.
func (w *retentionWatch) lastShortfall(q *Queue) shortfall {
	w.mu.Lock()
	defer w.mu.Unlock()

	watched := w.of(q)
	if watched.periods.queue != q.Attributes[attrRetention] {
		return shortfall{}
	}
	return watched.shortfall
}

// needsReport reports whether the topic must be described before the retention of q is reported. A MessageRetentionPeriod
// that a client has set needs no first check, because it is stored only if the topic provides it.
func (w *retentionWatch) needsReport(q *Queue) bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	watched := w.of(q)
	switch {
	case time.Now().Before(watched.reportAfter):
		return false
	case watched.checked.IsZero():
		return q.Attributes[attrRetention] == ""
	case watched.shortfall == shortfall{}:
		return false
	}
	return watched.periods != periodsOf(q) || time.Since(watched.checked) >= shortfallMaxAge
}

// postponeReport keeps requests from waiting for a topic that has just failed to be described.
func (w *retentionWatch) postponeReport(q *Queue) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.of(q).reportAfter = time.Now().Add(shortfallMaxAge)
}
