package consumer_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// wantUnavailable checks that a receive fails with an error that contains a text.
func wantUnavailable(t *testing.T, q *consumer.Queue, text string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	got, err := q.Receive(ctx, tenForAMinute)
	if !errors.Is(err, consumer.ErrUnavailable) || !strings.Contains(err.Error(), text) {
		t.Errorf("received %v and the error %v, want ErrUnavailable with %q", bodies(got), err, text)
	}
}

// A gateway with another state root has another journal, so no fence keeps it from delivering a message again.
func TestQueueOfAProcessWithoutHomeIsRejected(t *testing.T) {
	for _, shards := range []int{1, 2} {
		bubbleIn(t, soleMode, 1, func(t *testing.T, s *stack) {
			s.recreateWithTwoPartitions()
			of := spec(false)
			of.Shards = shards
			s.write(0, plain("once")...)
			s.want(s.c.Queue(of), "once")
			testcheck.Elapse(5 * time.Minute)
			s.options.StateRoot = "other"
			s.options.Home = soleHome{coordinated: true}
			other := s.another("other")
			defer s.closeConsumer(other)
			wantUnavailable(t, other.Queue(of), `reader "sole/first#`)
		})
	}
}

func TestStandbyWaitsAndTakesOver(t *testing.T) {
	bubbleIn(t, soleMode, 2, func(t *testing.T, s *stack) {
		s.write(0, plain("a")...)
		got := s.want(s.standard(), "a")
		testcheck.Elapse(time.Second) // Only the commit session shows that the queue is served, and a receive does not wait for it.
		standby := s.another("first") // The address does not tell them apart.
		defer s.closeConsumer(standby)
		fences := s.control.Calls("StreamWrite")
		wantUnavailable(t, standby.Queue(spec(false)), "another process serves the queue")
		if n := s.control.Calls("StreamWrite") - fences; n != 0 {
			t.Errorf("the standby opened %d write sessions", n)
		}
		testcheck.Must(s.t, standby.Ready())
		if owner := standby.Overview(t.Context(), spec(false)).Partitions[0].Owner; owner != "first" {
			t.Errorf("the standby shows the owner %q, want its address", owner)
		}
		s.closeConsumer(s.c)
		s.delete(standby.Queue(spec(false)), got["a"])
	})
}

// Two processes that open a queue at the same moment both find it free.
func TestSimultaneousOpenersSettle(t *testing.T) {
	bubbleIn(t, soleMode, 4, func(t *testing.T, s *stack) {
		other := s.another("other")
		defer s.closeConsumer(other)
		queues := []*consumer.Queue{s.standard(), other.Queue(spec(false))}
		var served []int
		for round := range 4 {
			s.write(int64(round), plain("m")...)
			served = nil
			for i, q := range queues {
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
				if _, err := q.Receive(ctx, consumer.ReceiveRequest{Max: 10, Wait: time.Second, Visibility: time.Second}); err == nil {
					served = append(served, i)
				}
				cancel()
			}
		}
		if len(served) != 1 {
			t.Errorf("the queue is served by the processes %v, want one", served)
		}
	})
}

// Another reader would get the children of a split if the session did not name them until their first commit.
func TestSessionWithoutHomeHoldsTheChildren(t *testing.T) {
	soleMode.run(t, withSplittingStack(topicd.ProfileNewest, func(t *testing.T, s *stack) {
		s.serves(s.standard, "a")
		testcheck.Must(s.t, s.control.Split(topic, 0))
		testcheck.Elapse(5 * time.Second)
		d, err := ydb.Describe(t.Context(), s.conn.Topics(), ydb.DescribeRequest{Path: topic, Consumer: shared})
		testcheck.Must(s.t, err)
		for _, child := range d.Partition(0).Children {
			if reader := d.Partition(child).Reader; !strings.HasPrefix(reader, "sole/first#") {
				t.Errorf("partition %d is held by %q, want the queue's session", child, reader)
			}
		}
	}))
}

func TestOwnershipThatEndsDuringTheOpeningFencesNothing(t *testing.T) {
	inFailover(t, testserver.NoProfile, "queue", func(t *testing.T, f *succession) {
		defer f.disturbFences(0, topicd.Fault{Delay: 2 * time.Second})()
		g := f.beginTakeOver()
		testcheck.Elapse(time.Second)
		f.routing.with(func() { g.home.without = true })
		testcheck.Elapse(3 * time.Second)
		if _, end := f.bounds(journalPath(), 0); end != 0 {
			t.Errorf("the journal has %d records", end)
		}

		f.routing.with(func() { g.home.without = false })
		f.wantCounts(g.q, 0, 0, 0)
	})
}
