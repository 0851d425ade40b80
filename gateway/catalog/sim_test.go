package catalog_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Scheme_V1"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

var (
	simFirst = flag.Uint64("sim.first", 1, "first seed of the simulation")
	simSeeds = flag.Int("sim.seeds", 40, "number of seeds of the simulation")
)

// TestSimulation has several gateways create and delete the same queues in virtual time. Each
// gateway randomly stalls inside its calls, as in a process pause, or restarts. Each seed picks a
// version of YDB, whose descriptions may fail or be incomplete, and whose drops may have no effect.
// Another application's directory is private. Every response must stay true:
// a created queue keeps its topic and journal until it is deleted, and a deleted queue
// loses both and does not reappear. Further paths are shared with another application; see simContest
// and simReaders.
func TestSimulation(t *testing.T) {
	testsize.Long(t)
	var hits testfault.Hits
	ran := 0
	for seed := *simFirst; seed < *simFirst+uint64(*simSeeds); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			ran++
			keep := testfault.KeepHistory(t)
			synctest.Test(t, func(t *testing.T) { newSimulation(t, seed, &hits, keep).run() })
		})
	}
	if ran >= 40 {
		hits.Require(t, "stall before a stream", "stall before a request", "stall before a response", "restart during a call",
			"IncompleteDescriptions", "FailLookups", "SkipChanges", "FailChangeLookups", "DenyDirectory",
			"own topic", "foreign topic", "denied creation", "topic created during a creation", "own topic replaced",
			"reader under the name of a queue")
	}
}

type simulation struct {
	*server
	hits     *testfault.Hits // of all seeds
	mu       sync.Mutex
	rnd      *rand.Rand
	gateways []*simGateway
	log      strings.Builder
	began    time.Time

	observer *catalog.Catalog // a gateway without faults or clients
	changing chan struct{}    // a lock that makes it known who has created a topic, and which one is dropped
	foreign  sync.Map         // the ydb.TopicID values of the other application's topics
	late     sync.Map         // those of topics that a stalled gateway has created for a deleted queue
	deleted  sync.Map         // the incarnations whose deletion has begun
	readers  sync.Map         // the paths of the topics on which a reader has the consumer simReader
}

// simGateway is one gateway. Its catalog is replaced when it restarts.
type simGateway struct {
	w    *simulation
	name string

	mu      sync.Mutex
	catalog *catalog.Catalog
	life    context.Context // of the calls of its clients
	stop    func()
	until   time.Time // it is held up

	creating sync.Map // by topic, the incarnation that the gateway has last begun to create
}

func newSimulation(t *testing.T, seed uint64, hits *testfault.Hits, keep testfault.Keep) *simulation {
	profiles := []topicd.Profile{topicd.Profile244, topicd.Profile251, topicd.Profile253, topicd.ProfileNewest, topicd.ProfileMain}
	profile := profiles[seed%uint64(len(profiles))]
	s := newServerWith(t, func(o *topicd.Options) { o.Profile = profile })
	s.control.OnHit(func(h topicd.Hit) { hits.Add(h.Fault, 1) })
	w := &simulation{server: s, hits: hits, rnd: rand.New(rand.NewPCG(seed, 1)), began: time.Now()} //nolint:gosec // not for security
	w.changing = make(chan struct{}, 1)
	w.observer, _ = s.gateway(func(o *catalog.Options) { o.Logger = nil })
	for i := range 2 + w.roll(2) {
		g := &simGateway{w: w, name: fmt.Sprint("g", i)}
		g.start()
		w.gateways = append(w.gateways, g)
	}
	keep(func() string { return fmt.Sprintf("history under the profile %s:\n%s", profile, w.log.String()) })
	return w
}

// roll is a random number below n.
func (w *simulation) roll(n int) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.rnd.IntN(n)
}

func (w *simulation) note(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	fmt.Fprintf(&w.log, "%9.3f %s\n", time.Since(w.began).Seconds(), fmt.Sprintf(format, args...))
}

func (w *simulation) any() *simGateway { return w.gateways[w.roll(len(w.gateways))] }

func (g *simGateway) start() {
	life, end := context.WithCancel(context.Background())
	conn := &heldUp{cc: g.w.raw, g: g}
	c, err := catalog.New(catalog.Options{
		Topics: Ydb_Topic_V1.NewTopicServiceClient(conn), Scheme: Ydb_Scheme_V1.NewSchemeServiceClient(conn),
		RefreshInterval: 10 * time.Second, SnapshotAfter: 20,
		Journals: fakeJournals{
			create: func(ctx context.Context, q catalog.Queue) error {
				g.creating.Store(q.Topic, q.Incarnation)
				if !strings.Contains(q.Name, "@") {
					return nil
				}

				// Without a journal, such a queue's consumer would count as another application's.
				resp, err := Ydb_Topic_V1.NewTopicServiceClient(conn).CreateTopic(ctx, plainTopic(stateOf(q)))
				if err := ydb.Operation(resp.GetOperation(), err, nil); !ydb.Is(err, Ydb.StatusIds_ALREADY_EXISTS) {
					return err
				}
				return nil
			},
			remove: func(ctx context.Context, q catalog.Queue) error {
				return ydb.DropTopic(ctx, Ydb_Topic_V1.NewTopicServiceClient(conn), stateOf(q), "")
			},
		},
	})
	if err != nil {
		g.w.t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() { _ = c.Run(life) }) // it never fails
	g.mu.Lock()
	defer g.mu.Unlock()
	g.catalog, g.life, g.stop = c, life, func() { end(); running.Wait() }
}

func (g *simGateway) now() (*catalog.Catalog, context.Context) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.catalog, g.life
}

// stateOf is a topic that stands for the journal of a queue.
func stateOf(q catalog.Queue) string {
	return fmt.Sprintf("/local/sqsgate/state/%s__%x", path.Base(q.Topic), q.Incarnation)
}

// heldUp is the connection of one gateway. While the gateway is stalled, calls block before the
// request is sent and before the response is returned.
type heldUp struct {
	cc grpc.ClientConnInterface
	g  *simGateway
}

func (h *heldUp) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	if err := h.wait(ctx, "stream"); err != nil {
		return nil, err
	}
	return h.cc.NewStream(inDatabase(ctx), desc, method, opts...)
}

func inDatabase(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, "x-ydb-database", "/local")
}

func (h *heldUp) wait(ctx context.Context, before string) error {
	for {
		h.g.mu.Lock()
		d := time.Until(h.g.until)
		h.g.mu.Unlock()
		if d <= 0 {
			return ctx.Err()
		}
		h.g.w.hits.Add("stall before a "+before, 1)
		testcheck.Sleep(d)
	}
}

func (h *heldUp) Invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	if h.g.w.roll(10) == 0 { // held up here, just before the call
		h.g.holdUp(time.Duration(h.g.w.roll(8000)) * time.Millisecond)
	}
	if err := h.wait(ctx, "request"); err != nil {
		return err
	}
	err := h.g.observe(args, func() error { return h.cc.Invoke(inDatabase(ctx), method, args, reply, opts...) })
	held := h.wait(ctx, "response")
	if err == nil {
		err = held
	}
	return err
}

func (g *simGateway) holdUp(d time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if until := time.Now().Add(d); g.w.calm() && until.After(g.until) {
		g.until = until
		g.w.note("%s is held up for %v", g.name, d)
	}
}

const privateTopic = "/local/billing/events"

const simTime = 3 * time.Minute

// calm tells that there may be faults still.
func (w *simulation) calm() bool { return time.Since(w.began) < simTime }

func (w *simulation) run() {
	w.createTopic(privateTopic)
	allow := w.control.DenyDirectory(path.Dir(privateTopic))
	var clients sync.WaitGroup
	for _, name := range []string{"a", "b", "dir/c"} {
		clients.Go(func() { (&simClient{w: w, name: name}).run() })
		clients.Go(func() { w.misdescribe("/local/" + name) })
		clients.Go(func() { w.misreport("/local/" + name) })
	}
	for _, name := range []string{"x", "y", "shared/z"} {
		clients.Go(func() { (&simContest{w: w, name: name, topic: "/local/" + name}).run() })
	}
	for _, name := range []string{"ours", "theirs"} {
		readers := &simReaders{w: w, name: name, topic: "/local/" + name, isForeign: name == "theirs"}
		clients.Go(readers.run)
	}
	clients.Go(func() { w.misdescribe("/local/x") })
	clients.Go(func() { w.misreport("/local/x") })
	for w.calm() {
		testcheck.Sleep(time.Duration(w.roll(20000)) * time.Millisecond)
		g := w.any()
		if w.roll(2) == 0 {
			w.note("%s ends and starts anew", g.name)
			g.stop()
			g.start()
		} else {
			g.holdUp(time.Duration(w.roll(8000)) * time.Millisecond)
		}
	}
	clients.Wait()
	testcheck.Sleep(2 * time.Minute) // for what the scans do
	allow()
	w.checkTopics()
	for _, g := range w.gateways {
		g.stop()
	}
}

// misdescribe injects one fault after another into the descriptions of a topic. The topics are never altered
// or split, so no description can be stale.
func (w *simulation) misdescribe(topic string) {
	for w.calm() {
		testcheck.Sleep(time.Duration(w.roll(20000)) * time.Millisecond)
		count := 1 + w.roll(10) // it may exceed the attempts of one ydb.Describe
		var release func()
		if w.roll(2) == 0 {
			w.note("%d descriptions of %s are incomplete", count, topic)
			release = w.control.IncompleteDescriptions(topic, 0, count)
		} else {
			w.note("%d lookups of %s fail", count, topic)
			release = w.control.FailLookups(topic, count)
		}
		testcheck.Sleep(time.Duration(w.roll(10000)) * time.Millisecond)
		release()
	}
}

// misreport injects one fault after another into the drops of a topic.
func (w *simulation) misreport(topic string) {
	for w.calm() {
		testcheck.Sleep(time.Duration(w.roll(20000)) * time.Millisecond)
		count := 1 + w.roll(8) // it may exceed the attempts of one announcement
		var release func()
		if w.roll(2) == 0 {
			w.note("%d drops of %s are skipped", count, topic)
			release = w.control.SkipChanges(topic, count)
		} else {
			w.note("%d drops of %s meet a failed lookup", count, topic)
			release = w.control.FailChangeLookups(topic, count)
		}
		testcheck.Sleep(time.Duration(w.roll(20000)) * time.Millisecond)
		release()
	}
}

// entry returns the scheme entry of a topic, or nil if there is none. The faults of descriptions do not affect it.
func (w *simulation) entry(topic string) *Ydb_Scheme.Entry {
	w.t.Helper()
	resp, err := w.scheme.DescribePath(w.ctx(), &Ydb_Scheme.DescribePathRequest{Path: topic})
	var result Ydb_Scheme.DescribePathResult
	if err := ydb.Operation(resp.GetOperation(), err, &result); err != nil && !ydb.Missing(err) {
		w.t.Error(err)
	}
	return result.GetSelf()
}

// checkTopics checks that the gateways agree with each other and with the topics on the server.
func (w *simulation) checkTopics() {
	first, _ := w.gateways[0].now()
	want := map[string]bool{"/local/sqsgate/catalog": true, privateTopic: true}
	for _, name := range first.List("", "", 100) {
		q, err := first.Get(w.ctx(), name)
		if err != nil {
			w.t.Errorf("%s: %v", name, err)
			continue
		}
		want[q.Topic], want[stateOf(q)] = true, true
	}
	for _, g := range w.gateways {
		c, _ := g.now()
		if got, all := c.List("", "", 100), first.List("", "", 100); fmt.Sprint(got) != fmt.Sprint(all) {
			w.t.Errorf("%s has %v, %s has %v", g.name, got, w.gateways[0].name, all)
		}
	}
	for dirs := []string{"/local"}; len(dirs) > 0; dirs = dirs[1:] {
		resp, err := w.scheme.ListDirectory(w.ctx(), &Ydb_Scheme.ListDirectoryRequest{Path: dirs[0]})
		var result Ydb_Scheme.ListDirectoryResult
		if err := ydb.Operation(resp.GetOperation(), err, &result); err != nil {
			w.t.Fatal(err)
		}
		for _, child := range result.GetChildren() {
			p := path.Join(dirs[0], child.GetName())
			if child.GetType() == Ydb_Scheme.Entry_DIRECTORY {
				dirs = append(dirs, p)
			} else if !want[p] && path.Dir(p) != "/local/sqsgate/state" {
				w.t.Errorf("%s is left behind", p)
			}
		}
	}
}

// simClient alternately creates and deletes one queue, each time on an arbitrary gateway. It does
// not wait for a stalled gateway.
type simClient struct {
	w       *simulation
	name    string
	pending sync.WaitGroup
	deleted []catalog.Queue
}

func (c *simClient) run() {
	for c.w.calm() {
		testcheck.Sleep(time.Duration(c.w.roll(3000)) * time.Millisecond)
		q, ok := c.create()
		if !ok {
			continue
		}
		for range c.w.roll(4) {
			c.check(q)
			testcheck.Sleep(time.Duration(c.w.roll(4000)) * time.Millisecond)
		}
		c.check(q)
		c.w.deleted.Store(q.Incarnation, true)
		c.delete(q)
		c.deleted = append(c.deleted, q)
		if !q.OnOwnTopic() {
			c.dropLateTopic(q)
		}
	}
	c.pending.Wait()
}

// dropLateTopic drops the topic that the deleted queue q has kept. A stalled gateway can create the topic of a queue
// that has been deleted, and the next queue cannot tell that topic from another application's.
func (c *simClient) dropLateTopic(q catalog.Queue) {
	if _, late := c.w.late.Load(q.TopicCreated); !late {
		c.w.t.Errorf("%s %x takes its own topic for another application's", q.Name, q.Incarnation)
	}
	c.pending.Wait()
	c.w.drop(q.Topic)
}

// create returns the queue as soon as any gateway has it. The Create call may still be in flight.
func (c *simClient) create() (catalog.Queue, bool) {
	for range 1000 {
		g := c.w.any()
		done := make(chan catalog.Queue, 1)
		c.pending.Go(func() {
			defer close(done)
			here, life := g.now()
			ctx, cancel := context.WithTimeout(life, 10*time.Second)
			defer cancel()
			defer c.w.countRestart(life)()
			q, _, err := here.Create(ctx, catalog.CreateRequest{Name: c.name})
			c.w.note("create %s at %s: %x, %v", c.name, g.name, q.Incarnation, err)
			if err == nil {
				done <- q
			}
		})
		q, ok := c.await(done)
		if !ok {
			testcheck.Sleep(time.Duration(c.w.roll(1000)) * time.Millisecond)
			continue
		}
		if c.hadTopicOf(q) {
			c.w.t.Errorf("%s %x has the topic of a deleted queue", q.Name, q.Incarnation)
		}
		c.w.supplyState(q)
		return q, true
	}
	c.w.t.Errorf("%s cannot be created", c.name)
	return catalog.Queue{}, false
}

// countRestart counts a hit if a gateway's life ends before done is called.
func (w *simulation) countRestart(life context.Context) (done func() bool) {
	if life.Err() != nil {
		return func() bool { return false }
	}
	return context.AfterFunc(life, func() { w.hits.Add("restart during a call", 1) })
}

// await waits for the result of a create, or until another gateway has the queue.
func (c *simClient) await(done chan catalog.Queue) (catalog.Queue, bool) {
	for {
		select {
		case q, ok := <-done:
			return q, ok
		default:
		}
		testcheck.Sleep(50 * time.Millisecond)
		if other, life := c.w.any().now(); other.Ready() == nil && other.Has(c.name) {
			ctx, cancel := context.WithTimeout(life, time.Second)
			q, err := other.Get(ctx, c.name)
			cancel()
			if err == nil && !c.hadTopicOf(q) {
				return q, true
			}
		}
	}
}

// hadTopicOf reports whether q is bound to the topic of a deleted queue. A stalled Create can adopt a
// topic that was dropped after it was described. Other gateways list that queue until the Create has
// checked the topic again and withdrawn it.
func (c *simClient) hadTopicOf(q catalog.Queue) bool {
	return slices.ContainsFunc(c.deleted, func(old catalog.Queue) bool { return old.TopicCreated == q.TopicCreated })
}

// supplyState creates the topic that stands for the journal.
func (w *simulation) supplyState(q catalog.Queue) {
	w.t.Helper()
	if w.entry(stateOf(q)) == nil {
		w.createTopic(stateOf(q))
	}
}

// check verifies that a queue that has not been deleted is intact.
func (c *simClient) check(q catalog.Queue) {
	c.w.t.Helper()
	if entry := c.w.entry(q.Topic); entry == nil || ydb.TopicID(entry) != q.TopicCreated {
		c.w.t.Errorf("the topic of %s %x is %v", q.Name, q.Incarnation, entry)
		c.w.note("!!! topic of %s lost", q.Name)
	}
	if c.w.entry(stateOf(q)) == nil {
		c.w.t.Errorf("the state of %s %x is gone", q.Name, q.Incarnation)
		c.w.note("!!! state of %s lost", q.Name)
	}
}

// delete returns as soon as a gateway that had the queue no longer has it. The Delete call may
// still be in flight. A retry is awaited: the failed attempt may have deleted the queue, and the retry
// would then delete the next queue of the name.
func (c *simClient) delete(q catalog.Queue) {
	witness, _ := c.w.any().now()
	saw := c.has(witness, q)
	for attempt := range 1000 {
		g := c.w.any()
		done := make(chan error, 1)
		c.pending.Go(func() {
			here, life := g.now()
			ctx, cancel := context.WithTimeout(life, 10*time.Second)
			defer cancel()
			defer c.w.countRestart(life)()
			_, err := here.Delete(ctx, c.name)
			c.w.note("delete %s at %s: %v", c.name, g.name, err)
			done <- err
		})
		for ended := false; !ended; {
			select {
			case err := <-done:
				if err == nil || errors.Is(err, catalog.ErrNotFound) {
					return
				}
				ended = true
			default:
			}
			if attempt == 0 && saw && witness.Ready() == nil && !c.has(witness, q) {
				c.w.note("%s %x is gone for another gateway", q.Name, q.Incarnation)
				return
			}
			testcheck.Sleep(50 * time.Millisecond)
		}
	}
	c.w.t.Errorf("%s cannot be deleted", c.name)
}

// has reports whether the catalog has this incarnation of the queue.
func (c *simClient) has(in *catalog.Catalog, q catalog.Queue) bool {
	found := in.Select("", 1, func(other catalog.Queue) bool { return other.Incarnation == q.Incarnation })
	return len(found) == 1
}
