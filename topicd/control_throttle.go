package topicd

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
)

// fullDatabaseHold is how long a partition of a full database holds a write (YDB, partition_write.cpp
// SubDomainQuotaWaitDurationMs).
const fullDatabaseHold = time.Minute

// writeBlock is one call of ThrottleWrites.
type writeBlock struct {
	scope  string
	hold   time.Duration
	undone chan struct{}
}

// ThrottleWrites holds each write request for the given time, and then ends its session with OVERLOADED without
// storing it. Requests that are held when undo is called are stored. Sessions still open. The scope is as for
// Stall. Source: ydb/core/persqueue/pqtablet/partition/partition_write.cpp, FilterDeadlinedWrites.
func (c *Control) ThrottleWrites(scope string, hold time.Duration) (undo func()) {
	block := &writeBlock{scope: scope, hold: hold, undone: make(chan struct{})}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.blocks = append(c.blocks, block)
	return sync.OnceFunc(func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.blocks = slices.DeleteFunc(c.blocks, func(b *writeBlock) bool { return b == block })
		close(block.undone)
	})
}

// FillDatabase puts the database over its storage quota until undo is called: writes to every topic are held
// for a minute and then rejected, as by ThrottleWrites. Reads, commits and schema operations still work.
// Source: partition_write.cpp, WaitingForSubDomainQuota.
func (c *Control) FillDatabase() (undo func()) { return c.ThrottleWrites("", fullDatabaseHold) }

// holdWrite waits until the session may write, and returns how long that took.
func (c *Control) holdWrite(ctx context.Context, s *writeSession) (held time.Duration, err error) {
	for block := c.blockOf(s.topic); block != nil; block = c.blockOf(s.topic) {
		c.hit("ThrottleWrites", "StreamWrite", s.topic.entry.path)
		begin := time.Now()
		select {
		case <-block.undone:
			held += time.Since(begin)
		case <-time.After(block.hold):
			return 0, statusf(Ydb.StatusIds_OVERLOADED, "status is not ok: quota exceeded")
		case <-s.ending:
			return 0, context.Canceled
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
	return held, nil
}

func (c *Control) blockOf(t *topic) *writeBlock {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, b := range c.blocks {
		if c.covers(b.scope, t.entry.path) {
			return b
		}
	}
	return nil
}
