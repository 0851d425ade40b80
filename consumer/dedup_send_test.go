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
	"sqsgate/consumer/lease"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testserver"
	"sqsgate/partition"
	"sqsgate/topicd"
)

// fifoGateway is a consumer with its own writers.
type fifoGateway struct {
	s    *stack
	home *gatewayHome
	pool *partition.Pool
	q    *consumer.Queue
}

// succession is a FIFO queue whose owner can be replaced without noticing.
type succession struct {
	*stack
	spec     consumer.Spec
	routing  *routing
	gateways []*fifoGateway
	closers  []func()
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
		f.spec.Settings.DeduplicationPerGroup = scope == "messageGroup"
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
	g := &fifoGateway{s: f.stack, home: &gatewayHome{w: f.routing, name: name}, pool: pool}
	f.options.Home = g.home
	f.options.Writers = pool
	c := f.another(name)
	f.closers = append(f.closers, func() {
		f.closeConsumer(c)
		testcheck.Must(f.t, pool.Close(context.Background()))
	})
	g.q = c.Queue(f.spec)
	f.gateways = append(f.gateways, g)
	return g
}

// sendAfter sends a message, and calls meanwhile between the check of its ID and its write.
func (g *fifoGateway) sendAfter(id, body string, meanwhile func()) consumer.Written {
	return g.sendInGroup("g", id, body, meanwhile)
}

// sendTo sends a message with a group that belongs to a partition.
func (g *fifoGateway) sendTo(target int64, id, body string) consumer.Written {
	t := g.s.t
	t.Helper()
	layout, err := g.pool.MapWith(t.Context(), topic, target)
	testcheck.Must(t, err)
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
	return g.q.Send(ctx, messages, func(records []partition.Message) []partition.Result {
		meanwhile()
		return g.pool.Write(ctx, partition.Topic{Path: topic, FIFO: true}, records)
	})[0]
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
	testcheck.Must(g.s.t, g.q.Purge(g.s.t.Context()))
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

func TestFormerOwnerDoesNotAcknowledgeAPurgedID(t *testing.T) {
	for _, firstAt := range []string{"former owner", "successor"} {
		t.Run("first sent at the "+firstAt, func(t *testing.T) {
			inEachFailover(t, func(t *testing.T, f *succession) {
				former := f.takeOver()
				if firstAt == "former owner" {
					former.send("d", "before")
				}
				next := f.takeOver()
				next.send("d", "before")
				next.purge()
				written := former.sendAfter("d", "after", func() {})
				retry := next.send("d", "after")
				// It may store the message if it has read the purge from the journal after losing its epoch.
				if written != retry {
					wantRejected(t, written)
				}
				next.drain("after")
			})
		})
	}
}

// A new message that a former owner stores after a purge is not mistaken for a late copy.
func TestFormerOwnerStoresANewIDAfterAPurge(t *testing.T) {
	inEachFailover(t, func(t *testing.T, f *succession) {
		former := f.takeOver()
		var next *fifoGateway
		first := former.sendAfter("new", "new", func() {
			next = f.takeOver()
			next.send("old", "old")
			next.purge()
		})
		stored := consumer.Written{Offset: 1}
		if first != stored {
			wantRejected(t, first) // Its epoch has ended.
		}
		wantSame(t, next.send("new", "again"), stored)
		next.drain("new")
	})
}

func TestLateCopyIsNotDeliveredAfterAPurge(t *testing.T) {
	for _, split := range []string{"never", "before the retry", "before the purge", "after the purge"} {
		t.Run("split "+split, func(t *testing.T) {
			inEachFailover(t, func(t *testing.T, f *succession) {
				splitIf := func(when string) {
					if split == when {
						testcheck.Must(t, f.control.Split(topic, 0))
						after(t, time.Second)
					}
				}
				var next *fifoGateway
				late := f.takeOver().sendAfter("x", "X", func() {
					next = f.takeOver()
					splitIf("before the retry")
					next.send("x", "X")
					next.drain("X")
					splitIf("before the purge")
					next.purge()
					splitIf("after the purge")
					next.send("y", "Y")
				})
				wantRejected(t, late)
				next.drain("Y")
				// The copy does not hold the ID, also for a later owner.
				last := f.takeOver()
				last.send("x", "new X")
				last.drain("new X")
			})
		})
	}
}

func TestUnloadedLateCopyDoesNotHoldItsID(t *testing.T) {
	for _, reader := range []string{"a send", "a new owner"} {
		t.Run("read by "+reader, func(t *testing.T) {
			inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
				var next *fifoGateway
				f.takeOver().sendAfter("x", "X", func() {
					next = f.takeOver()
					next.send("x", "X")
					next.purge()
					f.fillReadahead(0)
				})
				if reader == "a new owner" {
					next = f.takeOver()
				}
				const afterTheCopy = 1 + 4500 + 1
				wantSame(t, next.send("x", "new X"), consumer.Written{Offset: afterTheCopy})
			})
		})
	}
}

// The successor's window is complete before the former owner's write arrives.
func TestRetryGetsThePositionOfTheFormerOwnersWrite(t *testing.T) {
	for _, then := range []string{"nothing", "a split", "a purge"} {
		t.Run("followed by "+then, func(t *testing.T) {
			inEachFailover(t, func(t *testing.T, f *succession) {
				release := f.takeOver().hold("x", "X")
				next := f.takeOver()
				var first consumer.Written
				retry := next.sendAfter("x", "retry", func() {
					first = release()
					switch then {
					case "a split":
						testcheck.Must(t, f.control.Split(topic, 0))
					case "a purge":
						next.purge()
					}
				})
				if then == "a split" && errors.Is(retry.Err, partition.ErrUnavailable) {
					retry = next.send("x", "retry") // A child that finds the ID in its parent reports no offset.
				}
				wantSame(t, retry, first)
				if then == "a purge" {
					next.drain()
					return
				}
				wantSame(t, next.send("x", "again"), first)
				next.drain("X")
			})
		})
	}
}

func TestRetryFindsAWriteThatIsNotLoaded(t *testing.T) {
	for _, then := range []string{"nothing", "a split", "a purge"} {
		t.Run("followed by "+then, func(t *testing.T) {
			inFailover(t, testserver.NoProfile, "messageGroup", func(t *testing.T, f *succession) {
				release := f.takeOver().hold("x", "X")
				next := f.takeOver()
				f.fillReadahead(0)
				first := release()
				if then == "a split" {
					testcheck.Must(t, f.control.Split(topic, 0))
				}
				retry := next.sendAfter("x", "retry", func() {
					if then == "a purge" {
						next.purge()
					}
				})
				wantSame(t, retry, first)
				if then != "a purge" {
					wantSame(t, next.send("x", "again"), first)
				}
			})
		})
	}
}

// A send that began before its gateway had lost and regained the queue may have been checked against purged IDs.
func TestSendDoesNotOutliveItsEpoch(t *testing.T) {
	inEachFailover(t, func(t *testing.T, f *succession) {
		former := f.takeOver()
		written := former.sendAfter("x", "X", func() {
			next := f.takeOver()
			next.send("x", "X")
			next.purge()
			f.routing.with(func() { former.home.frozen = "" })
			f.routing.move(former.home.name)
			_, err := former.q.Edit(t.Context(), lease.Discard, 0, nil)
			wantRejected(t, consumer.Written{Err: err}) // Changing nothing needs an append too.
			after(t, time.Second)
		})
		wantRejected(t, written)
		former.send("x", "new X")
		former.drain("new X")
	})
}

// Acknowledgements arrive in any order, and the owner loads none of these messages.
func TestSoleWriterNeitherReadsNorWaits(t *testing.T) {
	inFailover(t, testserver.NoProfile, "queue", func(t *testing.T, f *succession) {
		g := f.takeOver()
		f.fillReadahead(0)
		g.send("reads the backlog", "m")
		began := time.Now()
		reads := f.control.Calls("StreamRead")
		var sends sync.WaitGroup
		for _, id := range numbered("d", 200) {
			sends.Go(func() {
				messages := []codec.Message{{Body: []byte(id), GroupID: id, DeduplicationID: id, DelaySeconds: -1}}
				written := g.sendBatch(messages, func() {})
				if err := written[0].Err; err != nil {
					t.Error(err)
				}
			})
		}
		sends.Wait()
		if took, n := time.Since(began), f.control.Calls("StreamRead")-reads; took >= 50*time.Millisecond || n > 0 {
			t.Errorf("the sends took %v and opened %d read sessions", took, n)
		}
	})
}
