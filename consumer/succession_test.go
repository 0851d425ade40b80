package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/partition"
	"sqsgate/topicd"
)

// fifoGateway is a consumer with its own writers.
type fifoGateway struct {
	s    *stack
	home *gatewayHome
	pool *partition.Pool
	view *generationView
	c    *consumer.Consumer
	q    *consumer.Queue
}

// succession is a FIFO queue whose owner can be replaced without noticing.
type succession struct {
	*stack
	spec          consumer.Spec
	purgesByMarks bool // see neverRaised
	routing       *routing
	gateways      []*fifoGateway
	closers       []func()
}

// inEachFailover runs test for both scopes, on servers with and without deduplication of their own.
func inEachFailover(t *testing.T, test func(*testing.T, *succession)) {
	t.Helper()
	for _, profile := range []topicd.Profile{topicd.ProfileNewest, topicd.Profile251} {
		for _, scope := range []string{"queue", "messageGroup"} {
			t.Run(string(profile)+"/"+scope, func(t *testing.T) { inFailover(t, profile, scope, test) })
		}
	}
}

func inFailover(t *testing.T, profile topicd.Profile, scope string, test func(*testing.T, *succession)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		f := &succession{stack: openAs(t, vfs.NewCrashableMem(), profile), spec: spec(true), routing: newRouting("")}
		defer f.close()
		f.spec.PerGroup = func() bool { return scope == "messageGroup" }
		f.createSplitting(topic)
		defer func() {
			for _, closeGateway := range f.closers {
				closeGateway()
			}
		}()
		test(t, f)
	})
}

// takeOver opens the queue on a new gateway. The earlier ones go on believing that they own it.
func (f *succession) takeOver() *fifoGateway {
	f.t.Helper()
	g := f.beginTakeOver()
	_, err := g.q.Counts(f.t.Context())
	testcheck.Must(f.t, err)
	return g
}

// beginTakeOver is takeOver, but does not wait until the queue is served.
func (f *succession) beginTakeOver() *fifoGateway {
	f.t.Helper()
	name := strings.Repeat("g", len(f.gateways)+1)
	f.routing.with(func() {
		for _, g := range f.gateways {
			g.home.frozen = g.home.name
		}
	})
	f.routing.move(name)
	pool, err := partition.New(partition.Options{Topics: f.conn.Topics()})
	testcheck.Must(f.t, err)
	g := &fifoGateway{s: f.stack, home: &gatewayHome{w: f.routing, name: name}, pool: pool, view: f.generations.view()}
	f.options.Home = g.home
	f.options.Writers = pool
	c := f.another(name)
	f.closers = append(f.closers, func() {
		f.closeConsumer(c)
		testcheck.Must(f.t, pool.Close(context.Background()))
	})
	of := f.spec
	of.Generations = g.view
	if f.purgesByMarks {
		of.Generations = neverRaised{g.view}
	}
	g.c = c
	g.q = c.Queue(of)
	f.gateways = append(f.gateways, g)
	return g
}

// sendAfter sends a message, and calls meanwhile between the check of its ID and its write.
func (g *fifoGateway) sendAfter(id, body string, meanwhile func()) consumer.Written {
	return g.sendInGroup("g", id, body, meanwhile)
}

// currentMap describes the topic through a pool of its own, which has no cached map.
func (s *stack) currentMap() *partition.Map {
	s.t.Helper()
	pool, err := partition.New(partition.Options{Topics: s.conn.Topics()})
	testcheck.Must(s.t, err)
	layout, err := pool.Map(s.t.Context(), topic)
	testcheck.Must(s.t, err)
	testcheck.Must(s.t, pool.Close(s.t.Context()))
	return layout
}

// sendTo sends a message with a group that belongs to a partition.
func (g *fifoGateway) sendTo(target int64, id, body string) consumer.Written {
	t := g.s.t
	t.Helper()
	layout := g.s.currentMap()
	for i := range 1000 {
		group := fmt.Sprint("g", i)
		if routed, _ := layout.ForGroup(group); routed == target {
			return g.sendInGroup(group, id, body, func() {})
		}
	}
	t.Fatalf("no group belongs to partition %d", target)
	return consumer.Written{}
}

func (g *fifoGateway) sendInGroup(group, id, body string, meanwhile func()) consumer.Written {
	ctx, cancel := context.WithTimeout(g.s.t.Context(), 30*time.Second)
	defer cancel()
	messages := []codec.Message{{Body: []byte(body), GroupID: group, DeduplicationID: id, DelaySeconds: -1}}
	return g.q.Send(ctx, messages, g.writer(ctx, meanwhile))[0]
}

// writer returns the write function of a send. It calls meanwhile before its first write.
func (g *fifoGateway) writer(ctx context.Context, meanwhile func()) func([]partition.Message) []partition.Result {
	var first sync.Once
	return func(records []partition.Message) []partition.Result {
		first.Do(meanwhile)
		return g.pool.Write(ctx, partition.Topic{Path: topic, FIFO: true}, records)
	}
}

// send sends a message that must be acknowledged.
func (g *fifoGateway) send(id, body string) consumer.Written {
	g.s.t.Helper()
	written := g.sendAfter(id, body, func() {})
	testcheck.Must(g.s.t, written.Err)
	return written
}

// hold begins a send, and holds its write back until release, which returns the response.
func (g *fifoGateway) hold(id, body string) (release func() consumer.Written) {
	released := make(chan struct{})
	response := make(chan consumer.Written, 1)
	held := make(chan struct{})
	go func() {
		response <- g.sendAfter(id, body, func() {
			close(held)
			<-released
		})
	}()
	<-held
	return func() consumer.Written {
		g.s.t.Helper()
		close(released)
		written := <-response
		testcheck.Must(g.s.t, written.Err)
		return written
	}
}

// drain receives and deletes all messages, and checks their bodies and order.
func (g *fifoGateway) drain(want ...string) {
	g.s.t.Helper()
	var got []string
	for range len(want) + 1 {
		received := g.s.receive(g.q, 2*time.Second)
		got = append(got, bodies(received)...)
		g.s.delete(g.q, received...)
	}
	if !slices.Equal(got, want) {
		g.s.t.Errorf("received %q, want %q", got, want)
	}
}

func (g *fifoGateway) purge() {
	g.s.t.Helper()
	testcheck.Must(g.s.t, g.q.PurgeTo(g.s.t.Context(), nil))
}

// fillReadahead writes more messages than an owner loads while it has one to deliver.
func (f *succession) fillReadahead(id int64) {
	f.t.Helper()
	for range 3 {
		f.write(id, slices.Repeat([]message{{body: strings.Repeat("b", 200), group: "backlog"}}, 1500)...)
		synctest.Wait()
	}
}

func wantRejected(t *testing.T, written consumer.Written) {
	t.Helper()
	if !errors.Is(written.Err, consumer.ErrUnavailable) && !errors.Is(written.Err, partition.ErrUnavailable) {
		t.Errorf("the former owner responded with %+v, want ErrUnavailable", written)
	}
}

func wantSame(t *testing.T, got, first consumer.Written) {
	t.Helper()
	if got != first {
		t.Errorf("a repeated send got %+v, and the first one %+v", got, first)
	}
}

// batchOf returns messages of one group whose bodies are their IDs in upper case.
func batchOf(ids ...string) (messages []codec.Message) {
	for _, id := range ids {
		messages = append(messages, codec.Message{Body: []byte(strings.ToUpper(id)), GroupID: "g", DeduplicationID: id, DelaySeconds: -1})
	}
	return messages
}

// sendBatch sends messages, and calls meanwhile between the check of their IDs and their write.
func (g *fifoGateway) sendBatch(messages []codec.Message, meanwhile func()) []consumer.Written {
	ctx := g.s.t.Context()
	return g.q.Send(ctx, messages, g.writer(ctx, meanwhile))
}

// drainBehindBacklog is drain for a queue that also has the messages of fillReadahead.
func (g *fifoGateway) drainBehindBacklog(want ...string) {
	g.s.t.Helper()
	var got []string
	for range 5000 {
		received := g.s.receive(g.q, 3*time.Second)
		if len(received) == 0 {
			break
		}
		got = append(got, slices.DeleteFunc(bodies(received), func(body string) bool { return strings.HasPrefix(body, "bbb") })...)
		g.s.delete(g.q, received...)
	}
	if !slices.Equal(got, want) {
		g.s.t.Errorf("received %q, want %q", got, want)
	}
}

// keepInUse lets time pass, but keeps the queue from being closed as idle.
func (g *fifoGateway) keepInUse(t *testing.T, d time.Duration) {
	t.Helper()
	const interval = 30 * time.Second
	for range d / interval {
		testcheck.Elapse(interval)
		_, err := g.q.Counts(t.Context())
		testcheck.Must(t, err)
	}
}

// loseResponse stores a send, but lets its outcome stay unknown. It returns the position of the message.
func (g *fifoGateway) loseResponse(id, body string) (stored consumer.Written) {
	t := g.s.t
	t.Helper()
	messages := []codec.Message{{Body: []byte(body), GroupID: "g", DeduplicationID: id, DelaySeconds: -1}}
	written := g.q.Send(t.Context(), messages, func(records []partition.Message) []partition.Result {
		result := g.writer(t.Context(), func() {})(records)[0]
		testcheck.Must(t, result.Err)
		stored = consumer.Written{Partition: result.Partition, Offset: result.Offset}
		return []partition.Result{{Err: partition.ErrUnavailable}}
	})
	if written[0].Err == nil {
		t.Fatal("a send with an unknown outcome was acknowledged")
	}
	return stored
}

// dropJournal stops the owner, drops the journal and returns the next owner.
func (f *succession) dropJournal(t *testing.T) *fifoGateway {
	t.Helper()
	f.routing.move("nobody")
	testcheck.Elapse(2 * time.Second)
	f.dropTopic(journalPath())
	return f.takeOver()
}
