package sqs_test

import (
	"fmt"
	"path"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

const roundTrip = 20 * time.Millisecond

// roundTrips checks how many sequential round trips to the topic server an operation takes, and
// prints the requests if that is not the wanted number.
func roundTrips(t *testing.T, control *topicd.Control, what string, want int, operation func()) {
	t.Helper()
	var mu sync.Mutex
	var trace strings.Builder
	began := time.Now()
	remove := control.Intercept(func(p topicd.Passing) topicd.Fault {
		if p.Direction == topicd.FromClient && p.Method != "Session" {
			m := p.Message.ProtoReflect()
			kind := ""
			oneofs := m.Descriptor().Oneofs()
			if p.Stream != 0 {
				kind = string(m.WhichOneof(oneofs.Get(0)).Name())
			}
			mu.Lock()
			defer mu.Unlock()
			fmt.Fprintf(&trace, "\n%5.1f %s %s %s", float64(time.Since(began))/float64(roundTrip), p.Method, path.Base(p.Path), kind)
		}
		return topicd.Fault{}
	})
	operation()
	remove()
	mu.Lock()
	defer mu.Unlock()
	if got := int(time.Since(began).Round(roundTrip) / roundTrip); got != want {
		t.Errorf("%s took %d round trips, want %d:%s", what, got, want, trace.String())
	}
}

// coldQueue is a standard or a FIFO queue whose messages stay in flight for an hour.
type coldQueue string

func (q coldQueue) fifo() bool { return strings.HasSuffix(string(q), ".fifo") }

func (q coldQueue) create(s *teststack.Stack) {
	attributes := object{"VisibilityTimeout": "3600"}
	if q.fifo() {
		attributes["FifoQueue"] = "true"
	}
	s.CreateQueue(string(q), attributes)
}

func (q coldQueue) send(s *teststack.Stack, body string) {
	request := object{"QueueUrl": s.QueueURL(string(q)), "MessageBody": body}
	if q.fifo() {
		request["MessageGroupId"], request["MessageDeduplicationId"] = body, body
	}
	s.Call("SendMessage", request)
}

func (q coldQueue) receive(s *teststack.Stack, body string) (receipt any) {
	s.T.Helper()
	got := s.Receive(s.QueueURL(string(q)), object{"MaxNumberOfMessages": 1})
	if len(got) != 1 || got[0]["Body"] != body {
		s.T.Fatalf("received %v, want %q", got, body)
	}
	return got[0]["ReceiptHandle"]
}

// use creates the queue, finishes one message and leaves a backlog that begins with "waiting".
func (q coldQueue) use(s *teststack.Stack) {
	q.create(s)
	q.send(s, "finished")
	s.Call("DeleteMessage", object{"QueueUrl": s.QueueURL(string(q)), "ReceiptHandle": q.receive(s, "finished")})
	q.send(s, "waiting")
	for i := range 12 {
		q.send(s, strconv.Itoa(i))
	}
}

// checkFirstUses measures the first use of new queues, and then that of queues that were in use before
// unload. unload returns the gateway to call. fifoSend is one more if the journal lacks deduplication IDs.
func checkFirstUses(t *testing.T, control *topicd.Control, owner func(coldQueue) *teststack.Stack, unload func() *teststack.Stack, used [3]coldQueue, fifoSend int) {
	t.Helper()
	for _, q := range used {
		q.use(owner(q))
	}
	for i, q := range []coldQueue{"new", "new.fifo"} { // A FIFO partition reads the catalog after its fence.
		s := owner(q)
		s.Call("TagQueue", object{"QueueUrl": s.QueueURL(string(used[0])), "Tags": object{"opens": "the catalog write session"}})
		roundTrips(t, control, "CreateQueue, send and receive on "+string(q), 14+i, func() {
			q.create(s)
			q.send(s, "first")
			q.receive(s, "first")
		})
	}
	s := unload()
	roundTrips(t, control, "the first receive", 7, func() { used[0].receive(s, "waiting") })
	roundTrips(t, control, "the first FIFO receive", 8, func() { used[1].receive(s, "waiting") })
	roundTrips(t, control, "the first FIFO send", fifoSend, func() { used[2].send(s, "next") })
}

func TestRoundTripsStandalone(t *testing.T) {
	for name, pause := range map[string]time.Duration{"restart": 0, "idle close": 11 * time.Minute} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := testserver.Start(t, topicd.Options{Latency: roundTrip})
				start := func() *teststack.Stack {
					s := teststack.New(t, teststack.Options{SharedServer: server, Consumer: func(o *consumer.Options) { o.IdleAfter = 10 * time.Minute }})
					testcheck.Must(t, s.Catalog.Await(t.Context()))
					return s
				}
				s := start()
				checkFirstUses(t, server.Control, func(coldQueue) *teststack.Stack { return s }, func() *teststack.Stack {
					if pause > 0 {
						testcheck.Elapse(pause)
						return s
					}
					testcheck.Must(t, s.Consumer.Close(t.Context()))
					return start()
				}, [3]coldQueue{"a", "b.fifo", "c.fifo"}, 8)
			})
		})
	}
}

// All partitions share one read of the journal, and short backlogs are read meanwhile.
func TestRoundTripsOfTenPartitions(t *testing.T) {
	p := teststack.Options{
		Server:   func(o *topicd.Options) { o.Latency = roundTrip },
		Consumer: func(o *consumer.Options) { o.IdleAfter = time.Minute },
	}
	teststack.Run(t, p, func(t *testing.T, s *teststack.Stack) {
		const q = coldQueue("wide")
		u := s.CreateQueue(string(q), object{"YdbMinActivePartitions": "10"})
		s.Receive(u, nil)
		testcheck.Elapse(2 * time.Minute)
		q.send(s, "waiting")
		roundTrips(t, s.Control, "the first receive", 5, func() { q.receive(s, "waiting") })
	})
}

func TestRoundTripsOfATakeover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{Latency: roundTrip, Log: new(testcheck.Log)}, "a", "b")
		lost := f.All[0]
		owner := func(q coldQueue) *teststack.Stack {
			home, _ := f.Owner(string(q))
			return home.Stack
		}
		used := [3]coldQueue{"a", "b.fifo", "c.fifo"}
		for i := range used {
			for n := 0; n < 60 && owner(used[i]) != lost.Stack; n++ {
				used[i] = "x" + used[i]
			}
		}
		checkFirstUses(t, f.Control, owner, func() *teststack.Stack {
			lost.YDBLink.Cut()
			f.Kill(lost)
			f.AwaitMembers()
			testcheck.Elapse(time.Second)
			return f.All[0].Stack
		}, used, 9)
	})
}

// A duplicate waits for a journal append and a read of the catalog instead of the write. A batch writes only after that.
func TestRoundTripsOfFIFOSends(t *testing.T) {
	teststack.Run(t, teststack.Options{Server: func(o *topicd.Options) { o.Latency = roundTrip }}, func(t *testing.T, s *teststack.Stack) {
		const q = coldQueue("q.fifo")
		q.create(s)
		send := func(ids ...string) {
			var entries []object
			for _, id := range ids {
				entries = append(entries, object{"Id": id, "MessageBody": id, "MessageGroupId": "g", "MessageDeduplicationId": id})
			}
			s.Call("SendMessageBatch", object{"QueueUrl": s.QueueURL(string(q)), "Entries": entries})
		}
		send("first")
		roundTrips(t, s.Control, "a new message", 1, func() { send("second") })
		roundTrips(t, s.Control, "a duplicate", 1, func() { send("second") })
		roundTrips(t, s.Control, "a new message and a duplicate", 2, func() { send("third", "first") })
		roundTrips(t, s.Control, "a duplicate and a new message of its group", 2, func() { send("first", "fourth") })
	})
}
