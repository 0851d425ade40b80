package replica

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"

	"sqsgate/gateway/catalog/internal/scheme"
	"sqsgate/internal/ydb"
)

// logIdentity detects that the log's topic was dropped and created again, as when the database is emptied. All that the
// gateway knows is invalid then. Only a newer topic at the log's path proves it: a failed lookup can look like a missing
// topic, and a stale description can show an older one.
type logIdentity struct {
	server   *scheme.Client
	topic    string
	readOnly bool // the log is only being checked, so its identity does not matter

	created      atomic.Uint64 // the plan step that created the topic; 0 until it is known
	replaced     chan struct{} // closed when a newer topic has been seen
	replacedOnce sync.Once
}

// identifyLog looks up the log's topic after a read was rejected. If the topic has vanished, identifyLog creates it,
// as a restarted gateway would. That changes nothing if the lookup was wrong, and otherwise proves the loss.
func (l *Log) identifyLog(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, locateTimeout)
	defer cancel()
	found, err := l.identity.lookUp(ctx)
	if err != nil || found {
		return err
	}
	if err := l.ensureLog(ctx); err != nil {
		return err
	}
	return l.identity.check(ctx)
}

// check fails if the log's topic has been replaced. A session that was opened before a successful check belongs to
// the original topic.
func (i *logIdentity) check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, locateTimeout)
	defer cancel()
	_, err := i.lookUp(ctx)
	return err
}

// lookUp remembers the first topic that it finds at the log's path, and fails if it finds a newer one. It calls
// DescribePath, which is never stale.
func (i *logIdentity) lookUp(ctx context.Context) (found bool, err error) {
	if i.readOnly {
		return true, nil
	}
	self, err := i.server.DescribePath(ctx, i.topic)
	if err != nil {
		return false, err
	}
	i.created.CompareAndSwap(0, self.GetCreatedAt().GetPlanStep())
	return self != nil, i.note(self)
}

// note fails, and ends Run, if a description of the log's path shows a newer topic.
func (i *logIdentity) note(self *Ydb_Scheme.Entry) error {
	created := i.created.Load()
	if created == 0 || self.GetCreatedAt().GetPlanStep() <= created {
		return nil
	}
	i.replacedOnce.Do(func() { close(i.replaced) })
	return scheme.Unavailable(i.replacedError())
}

// watch returns an error once the log's topic has been replaced, or nil when ctx ends.
func (i *logIdentity) watch(ctx context.Context) error {
	select {
	case <-i.replaced:
		return i.replacedError()
	case <-ctx.Done():
		return nil
	}
}

func (i *logIdentity) replacedError() error {
	return fmt.Errorf("%w: %s was dropped and created again", ydb.ErrDataLost, i.topic)
}
