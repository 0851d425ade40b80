package topicd

import (
	"context"
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
)

// slowAlters is the state of SlowAlters.
type slowAlters struct {
	mu       sync.Mutex
	duration time.Duration
	running  map[*topic]bool
}

// SlowAlters makes AlterTopic take the duration d, so that concurrent calls conflict as on a YDB cluster. In the
// first half a call reads the topic, and in the second half its change runs. In between it fails with OVERLOADED if
// another change is running, and with PRECONDITION_FAILED if the topic has changed since it was read. 0 ends the fault.
// Source: ydb/core/tx/schemeshard/schemeshard__operation_alter_pq.cpp, TAlterPQ::Propose.
func (c *Control) SlowAlters(d time.Duration) {
	c.alters.mu.Lock()
	defer c.alters.mu.Unlock()
	c.alters.duration = d
	if c.alters.running == nil {
		c.alters.running = make(map[*topic]bool)
	}
}

// slowAlter calls apply when SlowAlters lets an alter of the topic take effect.
func (c *Control) slowAlter(ctx context.Context, s *Server, path string, apply func() error) error {
	if c == nil {
		return apply()
	}
	a := &c.alters
	a.mu.Lock()
	half := a.duration / 2
	a.mu.Unlock()
	if half == 0 {
		return apply()
	}
	t, err := s.findTopic(ctx, path)
	if err != nil {
		return err
	}
	read := t.config.Load()
	if err := sleep(ctx, half); err != nil {
		return err
	}
	if err := a.propose(t, read); err != nil {
		c.hit("SlowAlters", "AlterTopic", t.entry.path)
		return err
	}
	defer a.finish(t)
	if err := sleep(ctx, half); err != nil {
		return err
	}
	return apply()
}

func (a *slowAlters) propose(t *topic, read *topicConfig) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case a.running[t]:
		return schemeFailure(Ydb.StatusIds_OVERLOADED, "StatusMultipleModifications", "path '%s' is under operation", t.entry.path)
	case t.config.Load() != read:
		return schemeFailure(Ydb.StatusIds_PRECONDITION_FAILED, "StatusPreconditionFailed", "fail user constraint in ApplyIf section: path version mistmach")
	}
	a.running[t] = true
	return nil
}

func (a *slowAlters) finish(t *topic) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.running, t)
}
