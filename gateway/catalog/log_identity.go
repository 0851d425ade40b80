package catalog

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"

	"sqsgate/internal/ydb"
)

// logIdentity detects that the log's topic was dropped and created again, as when the database is emptied. All that the
// gateway knows is invalid then. Only a newer topic at the log's path proves it: a failed lookup can look like a missing
// topic, and a stale description can show an older one.
type logIdentity struct {
	created      atomic.Uint64 // the plan step that created the topic; 0 until it is known
	replaced     chan struct{} // closed when a newer topic has been seen
	replacedOnce sync.Once
}

// identifyLog looks up the log's topic after a read was rejected. If the topic has vanished, identifyLog creates it,
// as a restarted gateway would. That changes nothing if the lookup was wrong, and otherwise proves the loss.
func (c *Catalog) identifyLog(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, locateTimeout)
	defer cancel()
	found, err := c.lookUpLog(ctx)
	if err != nil || found {
		return err
	}
	if err := c.ensureLog(ctx); err != nil {
		return err
	}
	return c.checkLog(ctx)
}

// checkLog fails if the log's topic has been replaced. A session that was opened before a successful check belongs to
// the original topic.
func (c *Catalog) checkLog(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, locateTimeout)
	defer cancel()
	_, err := c.lookUpLog(ctx)
	return err
}

// lookUpLog remembers the first topic that it finds at the log's path, and fails if it finds a newer one. It calls
// DescribePath, which is never stale.
func (c *Catalog) lookUpLog(ctx context.Context) (found bool, err error) {
	if c.readOnly {
		return true, nil
	}
	self, err := c.server.DescribePath(ctx, c.log)
	if err != nil {
		return false, err
	}
	c.identity.created.CompareAndSwap(0, self.GetCreatedAt().GetPlanStep())
	return self != nil, c.noteLog(self)
}

// noteLog fails, and ends Run, if a description of the log's path shows a newer topic.
func (c *Catalog) noteLog(self *Ydb_Scheme.Entry) error {
	created := c.identity.created.Load()
	if created == 0 || self.GetCreatedAt().GetPlanStep() <= created {
		return nil
	}
	c.identity.replacedOnce.Do(func() { close(c.identity.replaced) })
	return unavailable(c.replacedError())
}

// watchIdentity returns an error once the log's topic has been replaced, or nil when ctx ends.
func (c *Catalog) watchIdentity(ctx context.Context) error {
	select {
	case <-c.identity.replaced:
		return c.replacedError()
	case <-ctx.Done():
		return nil
	}
}

func (c *Catalog) replacedError() error {
	return fmt.Errorf("%w: %s was dropped and created again", ydb.ErrDataLost, c.log)
}
