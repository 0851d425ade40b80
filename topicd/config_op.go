package topicd

import (
	"context"
	"time"

	"sqsgate/topicd/store"
)

// configOp makes a topic's new configuration durable, and installs it. After its Apply, the partitions that it splits
// reject writes. The rejections are sent after its Done, which publishes the children, so a writer that gets
// OVERLOADED finds them.
type configOp struct {
	topic   *topic
	config  *topicConfig
	parents []*partition // the partitions that it splits
	room    store.Room
	put     func(*store.Batch) // adds the change to the batch
	done    chan error
}

// reconfigure returns when the new configuration is durable and visible. The caller holds the tree's gate.
func (s *Server) reconfigure(ctx context.Context, op *configOp) error {
	op.done = make(chan error, 1)
	if err := s.store.Submit(ctx, op); err != nil {
		return err
	}
	return s.await(op.done)
}

func (*configOp) Size() int { return 0 }

func (o *configOp) Room() store.Room { return o.room }

func (o *configOp) Apply(b *store.Batch) {
	for _, p := range o.parents {
		p.wmu.Lock()
		p.sealed = true
		p.load = writeLoad{}
		p.wmu.Unlock()
	}
	o.put(b)
}

func (o *configOp) Done(err error) {
	switch {
	case err != nil:
	case len(o.parents) == 0:
		o.topic.setConfig(o.config)
	default:
		o.publishChildren()
	}
	o.done <- err
}

func (o *configOp) publishChildren() {
	t := o.topic
	old := t.config.Load()
	if d := t.srv.opts.Control.staleFor(); d > 0 {
		t.stale.Store(&staleConfig{old, time.Now().Add(d)})
	}
	if t.srv.rules.splitHides {
		t.justSplit.Store(o.parents[0])
	}
	t.setConfig(o.config)
	t.srv.metrics.splits.Add(float64(o.config.active - old.active))
	for _, p := range o.parents {
		p.notify(eventEnded)
	}
	for _, g := range t.allGroups() {
		g.rebalance()
	}
}
