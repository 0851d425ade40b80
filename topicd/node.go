package topicd

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Coordination"

	"sqsgate/topicd/internal/coordination"
	"sqsgate/topicd/store"
)

const (
	// nodeStateBytes bounds the sessions, semaphores and watches of a pool. It keeps the description of any
	// semaphore below the largest message that ydb-go-sdk accepts.
	nodeStateBytes = 32 << 20
	// nodeResponseBytes bounds the responses of a pool that clients have not read yet.
	nodeResponseBytes = 128 << 20
)

// nodePool is the memory that several coordination nodes share. Those in Options.State have their own pool, so
// that other clients cannot keep a gateway from joining.
type nodePool struct {
	budget    coordination.Budget
	responses atomic.Int64 // bytes
}

// nodePools are the pools of a server.
type nodePools struct{ state, other nodePool }

// node is a coordination node. Its state machine runs in the store's committer, which orders its changes and needs
// no lock; its events are sent when the batch is synced.
type node struct {
	srv    *Server
	id     uint64
	pool   *nodePool
	room   store.Room // disk space that requests need if they add to the state
	config atomic.Pointer[nodeConfig]
	timer  *time.Timer // for the next deadline

	// Only the committer uses these.
	state   *coordination.Node
	streams map[coordination.Stream]*nodeStream
}

// nodeConfig is the stored configuration of a node. Zero values stand for YDB's defaults.
type nodeConfig struct {
	SelfCheckMs       uint32 `json:"self_check_ms,omitempty"`
	GraceMs           uint32 `json:"grace_ms,omitempty"`
	ReadConsistency   int32  `json:"read_consistency,omitempty"`
	AttachConsistency int32  `json:"attach_consistency,omitempty"`
	CountersMode      int32  `json:"counters_mode,omitempty"`
}

func (c *nodeConfig) proto() *Ydb_Coordination.Config {
	return &Ydb_Coordination.Config{
		SelfCheckPeriodMillis: c.SelfCheckMs, SessionGracePeriodMillis: c.GraceMs,
		ReadConsistencyMode:     Ydb_Coordination.ConsistencyMode(c.ReadConsistency),
		AttachConsistencyMode:   Ydb_Coordination.ConsistencyMode(c.AttachConsistency),
		RateLimiterCountersMode: Ydb_Coordination.RateLimiterCountersMode(c.CountersMode),
	}
}

func newNode(s *Server, e *entry, cfg *nodeConfig) *node {
	n := &node{srv: s, id: e.id, pool: &s.nodePools.other, room: s.roomBelow(e.path), streams: make(map[coordination.Stream]*nodeStream)}
	if below(e.path, s.opts.State) {
		n.pool = &s.nodePools.state
	}
	n.state = coordination.New(&n.pool.budget)
	n.config.Store(cfg)
	n.timer = time.AfterFunc(time.Hour, n.tick)
	n.timer.Stop()
	return n
}

func (n *node) load(path string) error {
	if err := n.srv.store.Records(n.id, n.state.Load); err != nil {
		return fmt.Errorf("coordination node %s: %w", path, err)
	}
	return nil
}

// startNodes starts the grace period of the sessions that were loaded.
func (s *Server) startNodes() {
	s.nodePools.state.budget.Max = nodeStateBytes
	s.nodePools.other.budget.Max = nodeStateBytes
	for _, n := range s.tree.nodes() {
		n.restart(time.Now())
		n.schedule()
	}
}

func (s *Server) stopNodes() {
	for _, n := range s.tree.nodes() {
		n.timer.Stop()
	}
}

func (t *tree) nodes() []*node {
	t.mu.RLock()
	defer t.mu.RUnlock()
	var out []*node
	for _, e := range t.entries {
		if e.node != nil {
			out = append(out, e.node)
		}
	}
	return out
}

func (n *node) restart(at time.Time) {
	cfg := n.config.Load()
	n.state.Restart(at, coordination.GracePeriod(time.Duration(cfg.SelfCheckMs)*time.Millisecond, time.Duration(cfg.GraceMs)*time.Millisecond))
}

// schedule sets the timer to the next deadline. Nothing times out during a shutdown.
func (n *node) schedule() {
	if at, ok := n.state.Next(); ok && !n.srv.closing() {
		n.timer.Reset(time.Until(at))
	} else {
		n.timer.Stop()
	}
}

func (n *node) tick() {
	if !n.srv.handlers.enter() {
		return
	}
	defer n.srv.handlers.leave()
	// An error means that the store is closed or has failed.
	_ = n.run(context.Background(), store.RoomNone, func(*store.Batch) {
		// Clients cannot attach to a server that is shutting down. Their sessions get the grace period of the next one.
		if !n.srv.closing() {
			n.state.Tick(time.Now())
		}
	})
}

// run calls step in the committer, and waits until its changes are durable and its events are queued.
func (n *node) run(ctx context.Context, room store.Room, step func(*store.Batch)) error {
	done := make(chan error, 1)
	if err := n.srv.store.Submit(ctx, &nodeOp{node: n, room: room, step: step, done: func(err error) { done <- err }}); err != nil {
		return err
	}
	return n.srv.await(done)
}

// nodeOp is one step of a node's state machine. Steps that change nothing go through the committer too, so that no
// response shows a change that is not durable yet.
type nodeOp struct {
	node *node
	room store.Room
	size int
	step func(*store.Batch)
	done func(error)

	events     []coordination.Event
	recipients []*nodeStream // of the events
}

func (o *nodeOp) Size() int { return o.size }

func (o *nodeOp) Room() store.Room { return o.room }

// Urgent keeps the requests of a stream in order.
func (*nodeOp) Urgent() {}

func (o *nodeOp) Apply(b *store.Batch) {
	n := o.node
	o.step(b)
	effects := n.state.Effects()
	for _, c := range effects.Changes {
		if c.Value == nil {
			b.DeleteRecord(n.id, c.Key)
		} else {
			b.PutRecord(n.id, c.Key, c.Value)
		}
	}
	o.events = effects.Events
	for _, e := range o.events {
		o.recipients = append(o.recipients, n.streams[e.To])
	}
	n.schedule()
}

func (o *nodeOp) Done(err error) {
	for i, e := range o.events {
		if err != nil {
			o.recipients[i].end(err)
		} else {
			o.recipients[i].deliver(e.Message)
		}
	}
	o.done(err)
}
