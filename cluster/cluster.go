package cluster

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"time"

	"sqsgate/members"
)

const (
	// beatEvery is how often a gateway says that it lives.
	beatEvery = 200 * time.Millisecond
	// silence is how many of the reader's own beats come back without one of a member
	// before it is expelled.
	silence = 7
	// recent is how much of the log a newcomer reads: far more than any member is silent.
	recent = time.Minute
	// An expelled gateway joins again after this time, which doubles.
	rejoinAfter, rejoinMost = 2 * time.Second, 30 * time.Second
	// answerWithin is how soon a member that refuses connections has to beat when it is asked to, and
	// askAgain how soon it may be asked again.
	answerWithin, askAgain = 100 * time.Millisecond, 300 * time.Millisecond
	// stableAfter is how long a membership lasts before the next one begins at once again.
	stableAfter = time.Minute
)

// Cluster is this process's part in the gateways. It is safe for concurrent use.
type Cluster struct {
	opts    Options
	log     string
	logger  *slog.Logger
	metrics *metrics
	cancel  context.CancelFunc
	tasks   sync.WaitGroup
	joined  chan struct{} // closed when the first beat came back
	wake    chan struct{} // the writer has something to write

	mu      sync.Mutex
	view    members.View
	self    members.ID
	beats   map[int64]time.Time      // of this membership by sequence number: when it was begun to be written
	sent    time.Time                // when the last beat that came back was
	since   time.Time                // of this membership
	rounds  map[members.ID]int       // own beats that came back since the member's last record
	asked   map[members.ID]time.Time // members that were asked to beat, when that was
	backoff time.Duration
	pending []members.Record // to be written
	beatNow bool             // this gateway was asked to beat
	rival   string           // address of the process that took this gateway's name; "" = none did
	left    []members.Member // that went lately, for handing over
	leaving bool
	out     bool  // expelled: there is another membership after a pause
	down    error // why the log is not followed
	changed chan struct{}
}

// Start begins to join the gateways, and goes on trying. Close it.
func Start(opts Options) (*Cluster, error) {
	if err := opts.validate(); err != nil {
		return nil, err
	}
	opts.Logger = cmp.Or(opts.Logger, slog.New(slog.DiscardHandler))
	running, cancel := context.WithCancel(context.Background())
	c := &Cluster{
		opts: opts, log: logPath(opts.Database, opts.StateRoot), logger: opts.Logger, cancel: cancel,
		joined: make(chan struct{}), wake: make(chan struct{}, 1), changed: make(chan struct{}),
		beats: make(map[int64]time.Time), rounds: make(map[members.ID]int), asked: make(map[members.ID]time.Time),
		backoff: rejoinAfter, down: errors.New("the log of gateways has not been read yet"),
	}
	c.metrics = newMetrics(opts.Registerer, c)
	c.tasks.Go(func() {
		if opts.After != nil {
			select {
			case <-opts.After:
			case <-running.Done():
				return
			}
		}
		c.follow(running)
	})
	c.tasks.Go(func() { c.write(running) })
	return c, nil
}

// Await waits until this gateway has been a member. It fails when ctx ends before.
func (c *Cluster) Await(ctx context.Context) error {
	select {
	case <-c.joined:
		return nil
	case <-ctx.Done():
		return errors.Join(ctx.Err(), c.Ready())
	}
}

// Close ends at once, without a word to the others.
func (c *Cluster) Close() {
	c.cancel()
	c.tasks.Wait()
}

// Leave tells the others that this gateway goes, and returns when that can be read in the
// log or ctx ends. Its queues have other homes then.
func (c *Cluster) Leave(ctx context.Context) error {
	c.mu.Lock()
	c.leaving = true
	c.pending = append(c.pending, members.Record{Kind: members.Leave, Member: c.self})
	c.mu.Unlock()
	c.poke()
	for {
		c.mu.Lock()
		_, member := c.view.Member(c.self)
		changed := c.changed
		c.mu.Unlock()
		if !member {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Home is the gateway that serves a queue, and whether that is this one. ok is false when none is known.
func (c *Cluster) Home(queue string) (home members.Member, here, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	home, ok = c.view.Home(queue)
	return home, ok && home.ID == c.self, ok
}

// Mandate reports whether this gateway may fence the journal of the queue now.
func (c *Cluster) Mandate(queue string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.view.Mandate(c.self, queue, c.sent, time.Now())
}

// Members lists the members by name, and this gateway's id, which is theirs only while it is
// a member.
func (c *Cluster) Members() (list []members.Member, self members.ID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.view.Members(), c.self
}

// Others are the members beside this gateway, and those that left within the last ten seconds: one of
// them may have a queue still.
func (c *Cluster) Others() []members.Member {
	c.mu.Lock()
	defer c.mu.Unlock()
	list := append([]members.Member(nil), c.left...)
	for _, m := range c.view.Members() {
		if m.ID != c.self {
			list = append(list, m)
		}
	}
	return list
}

// Next is how far this gateway has read the log.
func (c *Cluster) Next() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.view.Next()
}

// Changed returns a channel that is closed with the next change of members.
func (c *Cluster) Changed() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.changed
}

// Suspect asks a member whose address refuses connections to beat, and expels it if it does not. That
// no connection gets through to it is not enough: a firewall refuses, too.
func (c *Cluster) Suspect(id members.ID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.asked, func(_ members.ID, at time.Time) bool { return time.Since(at) >= askAgain })
	_, member := c.view.Member(id)
	if _, lately := c.asked[id]; lately || !member || id == c.self || c.out {
		return
	}
	c.asked[id] = time.Now()
	c.pending = append(c.pending, members.Record{Kind: members.Expel, Member: id, Last: members.Ask})
	c.poke()
}

// judge expels a member that was asked to beat at an offset of the log and has not.
func (c *Cluster) judge(id members.ID, asked int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if m, member := c.view.Member(id); member && m.Last < asked && !c.out {
		c.pending = append(c.pending, members.Record{Kind: members.Expel, Member: id, Last: m.Last})
		c.poke()
	}
}

// Ready tells why this gateway is no member; nil when it is.
func (c *Cluster) Ready() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch _, member := c.view.Member(c.self); {
	case c.down != nil:
		return c.down
	case !member && c.rival != "":
		return fmt.Errorf("this gateway is no member of the gateways: another process has its name, %q, at %s", c.opts.Name, c.rival)
	case !member:
		return errors.New("this gateway is no member of the gateways")
	}
	return nil
}

func (c *Cluster) poke() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

func newID() (id members.ID) {
	_, _ = rand.Read(id[:]) // never fails
	return id
}
