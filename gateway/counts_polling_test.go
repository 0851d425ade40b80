package gateway_test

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
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testsize"
	"sqsgate/topicd"
)

// countsLag is how long a count may miss a message that another gateway has stored.
const countsLag = 5 * time.Second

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

func (s *stack) wantVisible(queueURL string, want int) {
	s.t.Helper()
	got := s.call("GetQueueAttributes", object{"QueueUrl": queueURL, "AttributeNames": []string{visibleCount}})
	if n := text(member(got, "Attributes")[visibleCount]); n != fmt.Sprint(want) {
		s.t.Errorf("%s messages are visible, want %d", n, want)
	}
}

func TestPollingDescribesNothing(t *testing.T) {
	testsize.Slow(t)
	for _, name := range []string{"q", "q.fifo"} {
		for _, shards := range []int{1, 3} {
			t.Run(fmt.Sprint(name, "/", shards), func(t *testing.T) {
				inShardFleet(t, func(t *testing.T, f *fleet) {
					q := f.all[0].create(name, sharded(name, shards))
					f.all[0].wantVisible(q, 0)
					testcheck.Elapse(time.Second)
					f.control.Silence("StreamRead", "/local/"+name) // The owners cannot load the messages.
					sent := 0
					for _, m := range f.all {
						m.wantVisible(q, sent)
						calls := int64(0)
						for range 20 {
							m.sendTo(q, sent%shards, shards, fmt.Sprint(sent))
							sent++
							calls += describesDuring(f.control, func() { m.wantVisible(q, sent) })
						}
						if calls != 0 {
							t.Errorf("20 counts at %s took %d describe calls, want none", m.name, calls)
						}
						testcheck.Elapse(countsLag)
					}
				})
			})
		}
	}
}

func TestPollingASubscribedQueueDescribesNothing(t *testing.T) {
	inShardFleet(t, func(t *testing.T, f *fleet) {
		q := f.all[0].create("q", nil)
		f.all[0].subscribeRaw(f.all[0].fanOut("t", nil), "q")
		published := 0
		for _, m := range f.all {
			publish := func() {
				m.sns("Publish", "TopicArn", "arn:aws:sns:us-east-1:000000000000:t", "Message", "x")
				published++
			}
			publish()
			testcheck.Elapse(countsLag)
			m.wantVisible(q, published)
			// The first count opens the queue. That abandons the prefetch of an empty journal, whose
			// DescribeConsumer can reach the server after the count has returned.
			synctest.Wait()

			remove := f.control.Intercept(func(p topicd.Passing) topicd.Fault {
				if p.Direction == topicd.FromClient && p.Method == "StreamWrite" && p.Path == "/local/q" {
					return topicd.Fault{Delay: 100 * time.Millisecond}
				}
				return topicd.Fault{}
			})
			publish()
			if calls := describesDuring(f.control, func() { m.wantVisible(q, published) }); calls != 0 {
				t.Errorf("a count at %s took %d describe calls, want none", m.name, calls)
			}
			remove()
		}
	})
}

func TestPollingCountsOwnSendsToNewPartitions(t *testing.T) {
	for _, name := range []string{"q", "q.fifo"} {
		inShardFleet(t, func(t *testing.T, f *fleet) {
			q := f.all[0].create(name, sharded(name, 1))
			_, others := f.home(name)
			m := others[0]
			m.sendTo(q, 0, 1, "parent")
			m.wantVisible(q, 1)
			f.control.Silence("StreamRead", "/local/"+name) // The owner does not notice the split.
			testcheck.Must(t, f.control.Split("/local/"+name, 0))
			m.sendTo(q, 0, 1, "child")
			m.wantVisible(q, 2)
		})
	}
}

func TestPollingAClosedQueue(t *testing.T) {
	inBubble(t, parts{consumer: func(o *consumer.Options) { o.IdleAfter = time.Minute }}, func(_ *testing.T, s *stack) {
		q := s.create("q", nil)
		s.wantVisible(q, 0)
		testcheck.Elapse(2 * time.Minute)
		s.wantVisible(q, 0)
		s.sendTo(q, 0, 1, "x")
		s.wantVisible(q, 1)
	})
}

func TestSendsOfOtherGatewaysAreCounted(t *testing.T) {
	inShardFleet(t, func(t *testing.T, f *fleet) {
		q := f.all[0].create("q", nil)
		owner, others := f.home("q")
		owner.wantVisible(q, 0)
		testcheck.Elapse(time.Second)
		f.control.Silence("StreamRead", "/local/q")
		others[0].sendTo(q, 0, 1, "x")
		if n, err := owner.server.VisibleMessages(t.Context(), "q"); n != 1 || err != nil {
			t.Errorf("a move task counts %d messages, want 1: %v", n, err)
		}
		testcheck.Elapse(countsLag - time.Second)
		owner.wantVisible(q, 1)
	})
}

func TestPollingForgetsRemovedMessages(t *testing.T) {
	inShardFleet(t, func(_ *testing.T, f *fleet) {
		q := f.all[0].create("q", nil)
		_, others := f.home("q")
		m := others[0]
		m.sendTo(q, 0, 1, "purged")
		m.wantVisible(q, 1)
		others[1].call("PurgeQueue", object{"QueueUrl": q})
		m.wantVisible(q, 0)

		m.sendTo(q, 0, 1, "deleted with its queue")
		m.call("DeleteQueue", object{"QueueUrl": q})
		m.create("q", nil)
		m.wantVisible(q, 0)
		m.sendTo(q, 0, 1, "new")
		m.wantVisible(q, 1) // This one reuses the description.
	})
}

func TestZeroCountsMeanAnEmptyQueue(t *testing.T) {
	for name, idle := range map[string]time.Duration{"open": time.Second, "closed": 2 * time.Minute} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, parts{consumer: func(o *consumer.Options) { o.IdleAfter = time.Minute }}, func(_ *testing.T, s *stack) {
				q := s.create("q", nil)
				s.wantVisible(q, 0)
				testcheck.Elapse(idle)
				s.wantVisible(q, 0)

				s.control.Silence("StreamRead", "/local/q") // The owner cannot load the message.
				s.write("/local/q", 0, "writer", codec.Record{Codec: codec.Raw, Data: []byte("x")})
				s.wantVisible(q, 1)
			})
		})
	}
}

func TestConcurrentCountsShareADescription(t *testing.T) {
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		q := s.create("q", nil)
		s.wantVisible(q, 0)
		testcheck.Elapse(time.Second)
		s.control.Delay("DescribeConsumer", 100, 100*time.Millisecond)
		alone := describesDuring(s.control, func() { s.wantVisible(q, 0) })

		together := describesDuring(s.control, func() {
			var clients sync.WaitGroup
			for range 20 {
				clients.Go(func() { s.wantVisible(q, 0) })
			}
			clients.Wait()
		})

		// Those that arrive during the first description need a second.
		if alone == 0 || together > 2*alone {
			t.Errorf("20 concurrent counts took %d describe calls, and a single one took %d", together, alone)
		}
	})
}

// The owner cannot read the messages, so only the sender's record of its writes can count them.
func TestPollingCountsAForwardedBatchInEveryPartition(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLateLink(t)
		for _, name := range []string{"two", "two.fifo"} {
			q := l.sender.create(name, sharded(name, 1, "YdbMinActivePartitions", "2"))
			l.sender.sendTo(q, 0, 2, "first")
			testcheck.Elapse(countsLag)
			l.sender.messages(q, object{"VisibilityTimeout": 0})
			l.sender.wantVisible(q, 1)

			l.control.Silence("StreamRead", "/local/"+name)
			l.sender.call("SendMessageBatch", object{"QueueUrl": q, "Entries": []object{
				{"Id": "a", "MessageBody": "a", "MessageGroupId": groupIn(0, 2)},
				{"Id": "b", "MessageBody": "b", "MessageGroupId": groupIn(1, 2)},
			}})
			l.sender.wantVisible(q, 3)
		}
	})
}
