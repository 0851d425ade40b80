package catalog_test

import (
	"context"
	"errors"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/catalog"
	snsentry "sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// simContest uses a path at which another application sometimes creates a topic: before the gateways do, hidden from
// them, or while they are creating it. Each round creates queues and an SNS topic there, and deletes them in any order or at once.
// No gateway may drop the application's topic or take it for its own, and a gateway's topic goes with its last user.
type simContest struct {
	w     *simulation
	name  string
	topic string
}

func (c *simContest) run() {
	for c.w.calm() {
		switch c.w.roll(5) {
		case 0:
			c.createForeign(c.anyForeign())
		case 1:
			c.createForeign(c.anyForeign())
			c.tryHidden()
		case 2:
			c.replaceOwn()
		}

		stop := func() {}
		if c.w.roll(3) == 0 {
			stop = c.raceCreation()
		}
		users := c.createUsers()
		stop()

		c.deleteUsers(users)
		c.w.drop(c.topic)
	}
}

// anyForeign returns a topic that has a queue's consumer, or sqsgate's settings, or neither.
func (c *simContest) anyForeign() *Ydb_Topic.CreateTopicRequest {
	return []*Ydb_Topic.CreateTopicRequest{
		plainTopic(c.topic), plainTopic(c.topic, consumer), plainTopic(c.topic, "app"), lookalikeTopic(c.topic),
	}[c.w.roll(4)]
}

// createForeign creates the application's topic, unless the path is taken.
func (c *simContest) createForeign(req *Ydb_Topic.CreateTopicRequest) (created bool) {
	defer c.w.lockTopics()()
	if c.w.entry(c.topic) != nil {
		return false
	}
	c.w.createAs(req)
	c.w.foreign.Store(ydb.TopicID(c.w.entry(c.topic)), true)
	c.w.note("the application has created %s with the consumers %v", c.topic, req.GetConsumers())
	return true
}

// tryHidden makes one attempt to create a queue while the gateways have no permissions on the topic.
func (c *simContest) tryHidden() {
	defer c.w.hide(c.topic)()
	if err := c.once("create", c.name, c.create); ydb.Denied(err) {
		c.w.hits.Add("denied creation", 1)
	}
}

// replaceOwn makes a gateway's topic outlive its queue, and replaces it with one that looks the same.
func (c *simContest) replaceOwn() {
	c.repeat("create", c.name, c.create)
	add := &Ydb_Topic.AlterTopicRequest{Path: c.topic, AddConsumers: []*Ydb_Topic.Consumer{{Name: "app"}}}
	_, _ = c.w.topics.AlterTopic(c.w.ctx(), add) // After a fault, the topic goes with its queue.
	c.deleteAndAwait(c.name)

	testcheck.Sleep(20 * time.Second) // No stalled gateway is still creating the queue.
	c.w.drop(c.topic)
	if c.createForeign(lookalikeTopic(c.topic, consumer)) {
		c.w.hits.Add("own topic replaced", 1)
	}
}

// raceCreation lets the application create its topic once a queue has claimed the path.
func (c *simContest) raceCreation() (stop func()) {
	var stopped atomic.Bool
	var racing sync.WaitGroup
	req := c.anyForeign()
	remove := c.w.control.Intercept(func(p topicd.Passing) topicd.Fault { // This leaves time for the application.
		if p.Method == "DescribeTopic" && p.Path == c.topic {
			return topicd.Fault{Delay: 20 * time.Millisecond}
		}
		return topicd.Fault{}
	})
	racing.Go(func() {
		for !stopped.Load() && len(c.w.observer.Sharing(c.name)) == 0 {
			testcheck.Sleep(20 * time.Millisecond)
		}
		if !stopped.Load() && c.createForeign(req) {
			c.w.hits.Add("topic created during a creation", 1)
		}
	})
	return func() {
		stopped.Store(true)
		racing.Wait()
		remove()
	}
}

// createUsers creates some queues at once, and perhaps an SNS topic. It returns their names.
func (c *simContest) createUsers() (users []string) {
	users = []string{c.name, c.name + "@b", c.name + "@c.fifo"}
	c.shuffle(users)
	users = users[:1+c.w.roll(len(users))]

	var creating sync.WaitGroup
	for _, name := range users {
		creating.Go(func() { c.repeat("create", name, c.create) })
	}
	creating.Wait()

	if c.w.roll(2) == 0 {
		feed := snsentry.Topic(path.Base(c.name))
		c.repeat("create", feed, c.create)
		users = append(users, feed)
	}
	return users
}

func (c *simContest) deleteUsers(users []string) {
	id := ydb.TopicID(c.w.entry(c.topic))
	_, foreign := c.w.foreign.Load(id)
	if foreign {
		c.w.hits.Add("foreign topic", 1)
	} else {
		c.w.hits.Add("own topic", 1)
	}

	if !slices.Contains(users, c.name) { // A scan may have found its consumer.
		users = append(users, c.name)
	}
	c.shuffle(users)
	atOnce := c.w.roll(2) == 0
	var deleting sync.WaitGroup
	for _, name := range users {
		deleting.Go(func() { c.deleteAndAwait(name) })
		if !atOnce {
			deleting.Wait()
		}
	}
	deleting.Wait()

	switch now := c.w.entry(c.topic); {
	case foreign && ydb.TopicID(now) != id:
		c.w.t.Errorf("the application's topic %s is gone", c.topic)
	case !foreign && now != nil:
		c.w.t.Errorf("%s has outlived its users %v", c.topic, users)
		c.w.note("!!! %s stays", c.topic)
	}
}

func (c *simContest) shuffle(names []string) {
	c.w.mu.Lock()
	defer c.w.mu.Unlock()
	c.w.rnd.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
}

type simCall func(ctx context.Context, at *catalog.Catalog, name string) error

func (c *simContest) create(ctx context.Context, at *catalog.Catalog, name string) (err error) {
	var q catalog.Queue
	if snsentry.Is(name) {
		q, _, err = at.SNS().Create(ctx, catalog.CreateRequest{Name: name}, c.name)
	} else {
		q, _, err = at.Create(ctx, catalog.CreateRequest{Name: name, FIFO: strings.HasSuffix(name, ".fifo")})
	}
	if _, foreign := c.w.foreign.Load(q.TopicCreated); err == nil && foreign == q.OnOwnTopic() {
		c.w.t.Errorf("%s %x is on a foreign topic: %v, but takes it for its own: %v", name, q.Incarnation, foreign, q.OnOwnTopic())
		c.w.note("!!! %s is wrong about its topic", name)
	}
	return err
}

func (c *simContest) deleteAndAwait(name string) {
	c.repeat("delete", name, func(ctx context.Context, at *catalog.Catalog, name string) error {
		err := deleteEntry(ctx, at, name)
		if errors.Is(err, catalog.ErrNotFound) {
			return nil
		}
		return err
	})

	for range 1000 {
		testcheck.Sleep(200 * time.Millisecond)
		if _, deleting := c.w.observer.Deleting(name); !deleting {
			return
		}
	}
	c.w.t.Errorf("the deletion of %s does not end", name)
}

// once makes a call at any gateway.
func (c *simContest) once(verb, name string, call simCall) error {
	g := c.w.any()
	here, life := g.now()
	ctx, cancel := context.WithTimeout(life, 10*time.Second)
	defer cancel()
	err := call(ctx, here, name)
	c.w.note("%s %s at %s: %v", verb, name, g.name, err)
	return err
}

func (c *simContest) repeat(verb, name string, call simCall) {
	for range 100 {
		if c.once(verb, name, call) == nil {
			return
		}
		testcheck.Sleep(time.Duration(c.w.roll(1000)) * time.Millisecond)
	}
	c.w.t.Errorf("cannot %s %s", verb, name)
}

func (w *simulation) lockTopics() (unlock func()) {
	w.changing <- struct{}{}
	return func() { <-w.changing }
}

// drop drops a topic as its operator would, despite the faults of drops.
func (w *simulation) drop(topic string) {
	defer w.lockTopics()()
	for range 100 {
		if w.entry(topic) == nil {
			return
		}
		_, _ = w.topics.DropTopic(w.ctx(), &Ydb_Topic.DropTopicRequest{Path: topic}) // The next round checks the result.
	}
	w.t.Errorf("cannot drop %s", topic)
}

// observe makes a gateway's call. It reports harm to the application's topic or to a reader's consumer, and notes a
// topic that is created late.
func (g *simGateway) observe(request any, call func() error) error {
	w := g.w
	switch req := request.(type) {
	case *Ydb_Topic.DropTopicRequest:
		defer w.lockTopics()()
		if _, foreign := w.foreign.Load(ydb.TopicID(w.entry(req.GetPath()))); foreign {
			w.t.Errorf("%s drops the application's topic %s", g.name, req.GetPath())
		}
	case *Ydb_Topic.AlterTopicRequest:
		g.checkSparesReader(req)
	case *Ydb_Topic.CreateTopicRequest:
		defer w.lockTopics()()
		incarnation, _ := g.creating.Load(req.GetPath())
		if _, deleted := w.deleted.Load(incarnation); deleted && w.entry(req.GetPath()) == nil {
			defer func() { w.late.Store(ydb.TopicID(w.entry(req.GetPath())), true) }()
		}
	}
	return call()
}
