package catalog

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"

	"sqsgate/gateway/api"
)

// ErrDatabaseLimit means that the database has no room for more paths, shards or partitions.
// The error also wraps the server's response.
var ErrDatabaseLimit = errors.New("a limit of the database is reached")

// Limits bounds what clients can create. Zero selects the default, and a negative value means
// no limit. Existing queues are kept even if they exceed a limit.
type Limits struct {
	// Queues bounds the number of queues in the catalog; default 20,000.
	Queues int
	// PartitionsPerQueue bounds YdbMinActivePartitions and YdbMaxActivePartitions;
	// default 100.
	PartitionsPerQueue int
	// Partitions bounds the sum of YdbMinActivePartitions over all queues, which is the number of
	// partitions that exist without any load; default 40,000.
	Partitions int
	// NameDepth bounds the number of slash-separated parts in a queue name; default 8.
	NameDepth int
}

func (l Limits) withDefaults() Limits {
	l.Queues = cmp.Or(l.Queues, 20_000)
	l.PartitionsPerQueue = cmp.Or(l.PartitionsPerQueue, 100)
	l.Partitions = cmp.Or(l.Partitions, 40_000)
	l.NameDepth = cmp.Or(l.NameDepth, 8)
	return l
}

// LimitError names the configured limit that a request would exceed.
type LimitError struct {
	Limit string // name of the setting, without the prefix "limits."
	Value int
}

func (e *LimitError) Error() string {
	return fmt.Sprintf("limit of %s (%d) is reached", strings.ReplaceAll(e.Limit, "_", " "), e.Value)
}

func exceeds(n, limit int64) bool { return limit >= 0 && n > limit }

// checkSettings checks one queue's settings against the limits.
func (l *Limits) checkSettings(s settings) error {
	if exceeds(max(s.minPartitions, s.maxPartitions), int64(l.PartitionsPerQueue)) {
		return &LimitError{Limit: "partitions_per_queue", Value: l.PartitionsPerQueue}
	}
	return nil
}

// checkDepth checks the name of a new queue against the limits.
func (l *Limits) checkDepth(name string) error {
	if exceeds(int64(strings.Count(name, "/"))+1, int64(l.NameDepth)) {
		return &LimitError{Limit: "name_depth", Value: l.NameDepth}
	}
	return nil
}

// reserved counts what in-flight requests will add, so that concurrent requests cannot
// exceed a limit together.
type reserved struct{ queues, partitions atomic.Int64 }

// reserve reserves queues and partitions that are about to be recorded. Call unreserve after the
// record has been applied or has failed.
func (c *Catalog) reserve(queues, partitions int64) (unreserve func(), err error) {
	allQueues := c.reserved.queues.Add(queues)
	allPartitions := c.reserved.partitions.Add(partitions)
	unreserve = func() {
		c.reserved.queues.Add(-queues)
		c.reserved.partitions.Add(-partitions)
	}
	c.mu.RLock()
	allQueues += int64(len(c.state.queues))
	allPartitions += c.state.partitions
	c.mu.RUnlock()
	limits := c.limits.Load()
	switch {
	case queues > 0 && exceeds(allQueues, int64(limits.Queues)):
		err = &LimitError{Limit: "queues", Value: limits.Queues}
	case partitions > 0 && exceeds(allPartitions, int64(limits.Partitions)):
		err = &LimitError{Limit: "partitions", Value: limits.Partitions}
	default:
		return unreserve, nil
	}
	unreserve()
	return nil, err
}

// minPartitions returns how much a queue with these attributes counts toward Limits.Partitions.
func minPartitions(attributes map[string]string) int64 {
	if n, err := strconv.ParseInt(attributes[attrMinPartitions], 10, 32); err == nil && n > 0 {
		return n
	}
	return defaultMinPartitions * api.QueueInt(attributes, attrShards)
}

// SetLimits replaces Options.Limits for subsequent requests.
func (c *Catalog) SetLimits(l Limits) {
	l = l.withDefaults()
	c.limits.Store(&l)
}

// noteFreed calls Options.PathsFreed if the record completes a deletion or a conversion. A rollback
// does not count: it frees only what the failed attempt took.
func (c *Catalog) noteFreed(r *record, o *outcome) {
	frees := r.Op == opDeleted || r.Op == opFreed || r.Op == opRetired
	freed := frees && o.verdict == applied && o.entry.bound
	if freed && c.opts.PathsFreed != nil {
		c.opts.PathsFreed()
	}
}
