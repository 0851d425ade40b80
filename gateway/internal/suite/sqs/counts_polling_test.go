package sqs_test

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// describesDuring returns how often any topic or consumer is described while run runs.
func describesDuring(control *topicd.Control, run func()) int64 {
	var calls atomic.Int64
	defer control.Intercept(func(p topicd.Passing) topicd.Fault {
		if p.Direction == topicd.FromClient && strings.HasPrefix(p.Method, "Describe") {
			calls.Add(1)
		}
		return topicd.Fault{}
	})()
	run()
	return calls.Load()
}

func TestPollingDescribesNothing(t *testing.T) {
	testsize.Slow(t)
	for _, name := range []string{"q", "q.fifo"} {
		for _, shards := range []int{1, 3} {
			t.Run(fmt.Sprint(name, "/", shards), func(t *testing.T) {
				teststack.RunFleet(t, func(t *testing.T, f *teststack.Fleet) {
					q := f.All[0].CreateQueue(name, teststack.Sharded(name, shards))
					f.All[0].WantVisible(q, 0)
					testcheck.Elapse(time.Second)
					f.Control.Silence("StreamRead", "/local/"+name) // The owners cannot load the messages.
					sent := 0
					for _, m := range f.All {
						m.WantVisible(q, sent)
						calls := int64(0)
						for range 20 {
							m.SendToShard(q, sent%shards, shards, fmt.Sprint(sent))
							sent++
							calls += describesDuring(f.Control, func() { m.WantVisible(q, sent) })
						}
						if calls != 0 {
							t.Errorf("20 counts at %s took %d describe calls, want none", m.Name, calls)
						}
						testcheck.Elapse(teststack.CountsLag)
					}
				})
			})
		}
	}
}

func TestPollingASubscribedQueueDescribesNothing(t *testing.T) {
	teststack.RunFleet(t, func(t *testing.T, f *teststack.Fleet) {
		q := f.All[0].CreateQueue("q", nil)
		f.All[0].SubscribeRaw(f.All[0].CreateSNSTopic("t", nil), "q")
		published := 0
		for _, m := range f.All {
			publish := func() {
				m.CallSNS("Publish", "TopicArn", "arn:aws:sns:us-east-1:000000000000:t", "Message", "x")
				published++
			}
			publish()
			testcheck.Elapse(teststack.CountsLag)
			m.WantVisible(q, published)
			// The first count opens the queue. That abandons the prefetch of an empty journal, whose
			// DescribeConsumer can reach the server after the count has returned.
			synctest.Wait()

			remove := f.Control.Intercept(func(p topicd.Passing) topicd.Fault {
				if p.Direction == topicd.FromClient && p.Method == "StreamWrite" && p.Path == "/local/q" {
					return topicd.Fault{Delay: 100 * time.Millisecond}
				}
				return topicd.Fault{}
			})
			publish()
			if calls := describesDuring(f.Control, func() { m.WantVisible(q, published) }); calls != 0 {
				t.Errorf("a count at %s took %d describe calls, want none", m.Name, calls)
			}
			remove()
		}
	})
}

func TestPollingCountsOwnSendsToNewPartitions(t *testing.T) {
	for _, name := range []string{"q", "q.fifo"} {
		teststack.RunFleet(t, func(t *testing.T, f *teststack.Fleet) {
			q := f.All[0].CreateQueue(name, teststack.Sharded(name, 1))
			_, others := f.Owner(name)
			m := others[0]
			m.SendToShard(q, 0, 1, "parent")
			m.WantVisible(q, 1)
			f.Control.Silence("StreamRead", "/local/"+name) // The owner does not notice the split.
			testcheck.Must(t, f.Control.Split("/local/"+name, 0))
			m.SendToShard(q, 0, 1, "child")
			m.WantVisible(q, 2)
		})
	}
}

func TestPollingAClosedQueue(t *testing.T) {
	teststack.Run(t, teststack.Options{Consumer: func(o *consumer.Options) { o.IdleAfter = time.Minute }}, func(_ *testing.T, s *teststack.Stack) {
		q := s.CreateQueue("q", nil)
		s.WantVisible(q, 0)
		testcheck.Elapse(2 * time.Minute)
		s.WantVisible(q, 0)
		s.SendToShard(q, 0, 1, "x")
		s.WantVisible(q, 1)
	})
}

func TestSendsOfOtherGatewaysAreCounted(t *testing.T) {
	teststack.RunFleet(t, func(t *testing.T, f *teststack.Fleet) {
		q := f.All[0].CreateQueue("q", nil)
		owner, others := f.Owner("q")
		owner.WantVisible(q, 0)
		testcheck.Elapse(time.Second)
		f.Control.Silence("StreamRead", "/local/q")
		others[0].SendToShard(q, 0, 1, "x")
		if n, err := owner.Server.Mover().VisibleMessages(t.Context(), "q"); n != 1 || err != nil {
			t.Errorf("a move task counts %d messages, want 1: %v", n, err)
		}
		testcheck.Elapse(teststack.CountsLag - time.Second)
		owner.WantVisible(q, 1)
	})
}

func TestPollingForgetsRemovedMessages(t *testing.T) {
	teststack.RunFleet(t, func(_ *testing.T, f *teststack.Fleet) {
		q := f.All[0].CreateQueue("q", nil)
		_, others := f.Owner("q")
		m := others[0]
		m.SendToShard(q, 0, 1, "purged")
		m.WantVisible(q, 1)
		others[1].Call("PurgeQueue", object{"QueueUrl": q})
		m.WantVisible(q, 0)

		m.SendToShard(q, 0, 1, "deleted with its queue")
		m.Call("DeleteQueue", object{"QueueUrl": q})
		m.CreateQueue("q", nil)
		m.WantVisible(q, 0)
		m.SendToShard(q, 0, 1, "new")
		m.WantVisible(q, 1) // This one reuses the description.
	})
}

func TestZeroCountsMeanAnEmptyQueue(t *testing.T) {
	for name, idle := range map[string]time.Duration{"open": time.Second, "closed": 2 * time.Minute} {
		t.Run(name, func(t *testing.T) {
			teststack.Run(t, teststack.Options{Consumer: func(o *consumer.Options) { o.IdleAfter = time.Minute }}, func(_ *testing.T, s *teststack.Stack) {
				q := s.CreateQueue("q", nil)
				s.WantVisible(q, 0)
				testcheck.Elapse(idle)
				s.WantVisible(q, 0)

				s.Control.Silence("StreamRead", "/local/q") // The owner cannot load the message.
				s.WriteRecords("/local/q", 0, "writer", codec.Record{Codec: codec.Raw, Data: []byte("x")})
				s.WantVisible(q, 1)
			})
		})
	}
}

func TestConcurrentCountsShareADescription(t *testing.T) {
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		q := s.CreateQueue("q", nil)
		s.WantVisible(q, 0)
		testcheck.Elapse(time.Second)
		s.Control.Delay("DescribeConsumer", 100, 100*time.Millisecond)
		alone := describesDuring(s.Control, func() { s.WantVisible(q, 0) })

		together := describesDuring(s.Control, func() {
			var clients sync.WaitGroup
			for range 20 {
				clients.Go(func() { s.WantVisible(q, 0) })
			}
			clients.Wait()
		})

		// Those that arrive during the first description need a second.
		if alone == 0 || together > 2*alone {
			t.Errorf("20 concurrent counts took %d describe calls, and a single one took %d", together, alone)
		}
	})
}
