package topicd

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
)

// Control injects faults into a Server. It is meant for tests and cannot be reached over the network. Calls are
// identified by their method name, such as "CreateTopic" or "StreamWrite". For a stream, Fail and Delay act when
// the stream is opened; Intercept acts on every message.
type Control struct {
	mu     sync.Mutex
	faults map[string][]*fault
	held   map[string]chan struct{} // by topic path; closed by undo
	server atomic.Pointer[Server]
	stale  time.Duration
	hooks  []*func(Passing) Fault
	// parentFailures holds, by topic path, how many more writes LoseParents fails.
	parentFailures map[string]int
	writable       map[string]int // by topic path: how many partitions write sessions know of; see LagWriters
	blocks         []*writeBlock
	calls          map[string]int           // by method
	streams        map[*faultyStream]string // open streams and their paths

	alters         slowAlters
	describeFaults []*describeFault

	commitAncestors atomic.Bool
	overdue         atomic.Pointer[overdue]
	onHit           atomic.Pointer[func(Hit)]
	onCommit        atomic.Pointer[func(CommitEvent)]
	onReadSession   atomic.Pointer[func(ReadSessionEvent)]
	lastStream      atomic.Uint64
	silent          atomic.Int64 // open streams that are silent
}

var errNoServer = errors.New("topicd: the Control is not attached to a server")

type fault struct {
	name  string // see Hit.Fault
	left  int
	code  Ydb.StatusIds_StatusCode // unspecified = the call proceeds
	delay time.Duration
	text  string // issue text of the status; "" = "injected fault"
}

// NewControl returns a Control without faults. It serves one Server.
func NewControl() *Control {
	return &Control{
		faults: make(map[string][]*fault), held: make(map[string]chan struct{}), parentFailures: make(map[string]int),
		calls: make(map[string]int), streams: make(map[*faultyStream]string), writable: make(map[string]int),
	}
}

// Fail responds to the next n calls of the method with the status.
func (c *Control) Fail(method string, n int, code Ydb.StatusIds_StatusCode) {
	c.add(method, &fault{name: "Fail", left: n, code: code})
}

// Delay holds the next n calls of the method for d before they are served.
func (c *Control) Delay(method string, n int, d time.Duration) {
	c.add(method, &fault{name: "Delay", left: n, delay: d})
}

func (c *Control) add(method string, f *fault) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.faults[method] = append(c.faults[method], f)
}

// KillSessions ends every read and write session of the topic with UNAVAILABLE, as a restart of the partitions'
// node would. It returns the number of sessions.
func (c *Control) KillSessions(path string) int {
	_, t, err := c.topic(path)
	if err != nil {
		return 0
	}
	return t.endSessions(statusf(Ydb.StatusIds_UNAVAILABLE, "the session was killed"))
}

// HoldAcks withholds the write responses of the topic until undo is called. The messages are still stored.
func (c *Control) HoldAcks(path string) (undo func()) {
	held := make(chan struct{})
	c.mu.Lock()
	c.held[path] = held
	c.mu.Unlock()
	return sync.OnceFunc(func() {
		c.mu.Lock()
		if c.held[path] == held {
			delete(c.held, path)
		}
		c.mu.Unlock()
		close(held)
	})
}

// Split splits a partition of an auto-partitioned topic at the key that balances its load, or else in the middle
// of its key range. It returns when the children are durable and visible.
func (c *Control) Split(path string, partition int64) error {
	s, t, err := c.topic(path)
	if err != nil {
		return err
	}
	p := t.partition(partition)
	if p == nil {
		return schemeError("no partition %d in topic %q", partition, path)
	}
	return s.splitPartition(context.Background(), p, nil)
}

// Expire removes all messages of a topic now, whatever its consumers have committed, as retention does with
// Options.EmptyPartitions once they are old enough.
func (c *Control) Expire(path string) error {
	s, t, err := c.topic(path)
	if err != nil {
		return err
	}
	for _, p := range t.partitions() {
		_, end := p.bounds()
		op, err := p.cutAt(end)
		if err != nil {
			return err
		}
		op.force = true
		if err := s.applyCuts(op); err != nil {
			return err
		}
	}
	return nil
}

// Rebalance revokes all partitions from the consumer's readers gracefully and assigns them again.
func (c *Control) Rebalance(path, consumer string) error {
	g, err := c.group(path, consumer)
	if err != nil {
		return err
	}
	c.hitReaders("Rebalance", g)
	g.reassign()
	return nil
}

// RestartBalancer revokes all partitions from the consumer's readers without waiting for them, and assigns them
// again, as a YDB cluster does when the topic's balancer restarts. The balancer also forgets which split
// partitions have been read to their end. Source: ydb/core/persqueue/pqrb, ydb/services/persqueue_v1
// Handle(TEvPartitionReleased).
func (c *Control) RestartBalancer(path, consumer string) error {
	g, err := c.group(path, consumer)
	if err != nil {
		return err
	}
	c.hitReaders("RestartBalancer", g)
	g.restart()
	return nil
}

// RestartPartition ends the write sessions that named a partition, as a restart of its tablet does, and returns
// their number. They end with UNAVAILABLE. If silently is set, their streams end without a status, as happens
// when the restart coincides with the opening of a session. Readers are not affected. Under a profile,
// the partition's last_write_time becomes the current time, its counts of written and read bytes begin again, and
// read_from may skip up to a second of its earlier messages.
func (c *Control) RestartPartition(path string, partition int64, silently bool) int {
	_, t, err := c.topic(path)
	if err != nil {
		return 0
	}
	if p := t.partition(partition); p != nil {
		p.restart()
	}
	var why error
	if !silently {
		why = statusf(Ydb.StatusIds_UNAVAILABLE, "tablet of partition %d restarts", partition)
	}
	return t.endWriters(partition, why)
}

// StaleMaps makes DescribeTopic omit the new children for the duration d after each split.
func (c *Control) StaleMaps(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stale = d
}

func (c *Control) staleFor() time.Duration {
	if c == nil {
		return 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stale
}

// group finds the readers of a consumer.
func (c *Control) group(path, consumer string) (*group, error) {
	_, t, err := c.topic(path)
	if err != nil {
		return nil, err
	}
	if t.config.Load().consumer(consumer) == nil {
		return nil, schemeError("no consumer '%s' in topic", consumer)
	}
	return t.group(consumer), nil
}

// topic finds a topic by its path, absolute or relative to the database.
func (c *Control) topic(path string) (*Server, *topic, error) {
	s := c.server.Load()
	if s == nil {
		return nil, nil, errNoServer
	}
	full, err := s.resolve(context.Background(), path)
	if err != nil {
		return nil, nil, err
	}
	t, err := s.tree.topic(full)
	return s, t, err
}

func (c *Control) attach(s *Server) {
	if c != nil {
		c.server.Store(s)
	}
}

// heldAcks returns a channel that is closed when acks may be sent, or nil if they may be sent now.
func (c *Control) heldAcks(path string) <-chan struct{} {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if ch, ok := c.held[path]; ok {
		c.hit("HoldAcks", "StreamWrite", path)
		return ch
	}
	return nil
}

// intercepts reports whether stream messages must be inspected or withheld, which rules out the direct path.
func (c *Control) intercepts() bool {
	if c == nil {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	hasFaults := len(c.hooks) > 0 || len(c.held) > 0 || len(c.blocks) > 0
	return hasFaults || c.silent.Load() > 0
}

// check applies the next pending fault of the method.
func (c *Control) check(ctx context.Context, method string) error {
	if c == nil {
		return nil
	}
	f := c.next(method)
	if f == nil {
		return nil
	}
	c.hit(f.name, method, "")
	if err := sleep(ctx, f.delay); err != nil {
		return err
	}
	if f.code == Ydb.StatusIds_STATUS_CODE_UNSPECIFIED {
		return nil
	}
	return statusf(f.code, "%s", cmp.Or(f.text, "injected fault"))
}

func (c *Control) next(method string) *fault {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, f := range c.faults[method] {
		if f.left > 0 {
			f.left--
			return f
		}
	}
	delete(c.faults, method)
	return nil
}
