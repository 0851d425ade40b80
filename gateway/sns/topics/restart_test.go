package topics_test

import (
	"maps"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// publishWithADeadLetter leaves nine deliveries and then a dead letter that no checkpoint has passed yet.
func publishWithADeadLetter(s *teststack.Stack, t *testing.T) {
	t.Helper()
	topic := s.CreateSNSTopic("t", nil)
	s.Publish(topic, "first")
	testcheck.Elapse(200 * time.Millisecond) // a checkpoint is saved, and the next one is due in a second
	s.Publish(topic, teststack.Numbers(0, 9)...)
	s.PublishMessages(topic, attributed("unacceptable", 11)) // A raw delivery allows ten attributes.
	testcheck.Elapse(100 * time.Millisecond)
	s.WantDeliveries("t", "q", 10, 0, 1, 0)
}

func subscribeWithDeadLetters(s *teststack.Stack, t *testing.T) {
	t.Helper()
	s.CreateQueue("q", nil)
	s.CreateQueue("dead", nil)
	s.SubscribeRaw(s.CreateSNSTopic("t", nil), "q", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("dead"))
	testcheck.Elapse(5 * time.Second)
}

func TestGracefulRestartCountsNothingAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := testserver.Start(t, topicd.Options{})
		s := teststack.New(t, teststack.Options{SharedServer: server, Log: new(testcheck.Log)})
		subscribeWithDeadLetters(s, t)
		publishWithADeadLetter(s, t)
		s = s.Restart(t, server)
		testcheck.Elapse(5 * time.Second)
		s.WantDeliveries("t", "q", 0, 0, 0, 0)
	})
}

func TestReopenedPartitionCountsNothingAgain(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		subscribeWithDeadLetters(s, t)
		publishWithADeadLetter(s, t)
		release := s.Control.ThrottleWrites("/local/sqsgate/journal", time.Hour)
		testcheck.Elapse(time.Minute)
		release()
		testcheck.Elapse(time.Minute)
		s.WantDeliveries("t", "q", 10, 0, 1, 0)
	})
}

// The dead-letter queue's mark is above the deliveries, although it has none of them.
func TestCrashCountsNoDeliveryAsADeadLetter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{Log: new(testcheck.Log)}, "a", "b")
		subscribeWithDeadLetters(f.All[0].Stack, t)
		owner, other := f.SubscriptionOwner("t", "q")
		publishWithADeadLetter(owner.Stack, t)
		owner.YDBLink.Cut()
		f.Kill(owner)
		testcheck.Elapse(time.Minute)
		other.WantDeliveries("t", "q", 0, 0, 1, 0) // the dead letter is counted again
		other.WantDrained("dead", "unacceptable")
	})
}

func TestStoredPublicationDoesNotCountAsExpired(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", nil)
		topic := s.CreateSNSTopic("t", nil)
		s.SubscribeRaw(topic, "q", "MessageRetentionPeriod", "60")
		acknowledge := s.Control.HoldAcks("/local/q")
		s.Publish(topic, "1", "2", "3")
		testcheck.Elapse(time.Second)
		restore := s.RejectWriteSessions("q")
		s.Publish(topic, "4")
		testcheck.Elapse(90 * time.Second)
		restore()
		acknowledge()
		testcheck.Elapse(30 * time.Second)
		want := map[string]int64{"delivered": 3, "filtered": 0, "dead_lettered": 0, "dropped": 0, "expired": 1}
		if got := s.SubscriptionStatus("t", "q").Outcomes; !maps.Equal(got, want) {
			t.Errorf("the outcomes are %v, want %v", got, want)
		}
		s.WantDrained("q", "1", "2", "3")
	})
}

// The server keeps no availability period, so the topic's retention of eight minutes is the limit.
func TestPublicationIsDeadLetteredBeforeItsTopicRemovesIt(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log), Profile: topicd.ProfileStrict}, func(_ *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", nil)
		s.CreateQueue("dead", nil)
		s.CreateYDBTopic("/local/events", 1)
		s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/events", SetRetentionPeriod: durationpb.New(8 * time.Minute)})
		topic := s.CreateSNSTopic("t", teststack.Attributes{"YdbTopic": "events"})
		s.SubscribeRaw(topic, "q", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("dead"))
		defer s.RejectWriteSessions("q")()
		s.Publish(topic, "1")
		testcheck.Elapse(5 * time.Minute)
		s.WantDrained("dead")
		testcheck.Elapse(150 * time.Second)
		s.WantDrained("dead", "1")
	})
}

// earliestReadOf returns the earliest write time, in Unix milliseconds, from which a topic is read.
func earliestReadOf(s *teststack.Stack, path string) *atomic.Int64 {
	earliest := new(atomic.Int64)
	s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
		m, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromClient)
		for _, asked := range m.GetInitRequest().GetTopicsReadSettings() {
			from := asked.GetReadFrom().AsTime().UnixMilli()
			known := earliest.Load()
			if p.Path == path && from > 0 && (known == 0 || from < known) {
				earliest.Store(from)
			}
		}
		return topicd.Fault{}
	})
	return earliest
}

// deliverUntilSplit waits until the deliveries from a topic have split a queue. It returns a time just before the end
// of their last complete run.
func deliverUntilSplit(s *teststack.Stack, t *testing.T, limit time.Duration, topic, queue string) (lastRun time.Time) {
	t.Helper()
	polled := time.Now()
	delivered := deliveredBy(s, topic, queue)

	testcheck.Eventually(t, limit, "the queue splits", func() bool {
		testcheck.Elapse(250 * time.Millisecond)

		if now := deliveredBy(s, topic, queue); now > delivered {
			delivered = now
			lastRun = polled
		}
		polled = time.Now()

		return len(s.DescribeYDBTopic("/local/"+queue).GetPartitions()) > 1
	})
	return lastRun
}

// The queue has just split, so a new owner must search the parent for what its predecessor has written.
// Known limits: the retry of a failed delivery can write a second copy if the queue has meanwhile been recreated, has
// been unreachable for a minute, has gained partitions without a split, or has lost a split partition to retention.
// A frozen gateway can also write one when it resumes after a takeover, if changed settings have since sent that
// message to the dead-letter queue instead of the queue, or the reverse.
func TestRestartSearchesOnlyWhatWasInDoubt(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	const (
		count = 700
		// splitLimit is the time in which one partition would take the whole backlog.
		splitLimit = count * 2000 * time.Second / 32768
	)
	synctest.Test(t, func(t *testing.T) {
		server := testserver.Start(t, topicd.Options{EnforceQuota: true})
		s := teststack.New(t, teststack.Options{SharedServer: server, Log: new(testcheck.Log)})
		s.CreateQueue("q", object{"YdbPartitionWriteSpeedBytes": "32768"})
		topic := s.CreateSNSTopic("t", nil)
		s.SubscribeRaw(topic, "q")
		s.Publish(topic, bodiesOf(count-1, 2000)...)
		s = s.Restart(t, server) // the next owner inherits the doubt about the whole backlog
		s.Publish(topic, "last")
		published := time.Now()
		lastRun := deliverUntilSplit(s, t, splitLimit, "t", "q")

		earliest := earliestReadOf(s, "/local/q")
		s = s.Restart(t, server)
		testcheck.Elapse(3 * time.Second)
		if deliveredBy(s, "t", "q") == 0 {
			t.Error("nothing was delivered within 3 s")
		}

		// Only the interrupted run is in doubt. The length of a run varies, so the bound counts from its beginning.
		const (
			clockSkew      = 5 * time.Second   // of package partition
			readFromMargin = time.Second       // of package ydb
			drift          = splitLimit / 1000 // see maxDrift in package fanout
		)
		if searched := time.UnixMilli(earliest.Load()); !searched.After(published) {
			t.Fatalf("the search began at %v, want a time after the publications at %v", searched, published)
		}
		if back := lastRun.Sub(time.UnixMilli(earliest.Load())); back > clockSkew+readFromMargin+drift {
			t.Errorf("the search began %v before the interrupted run", back)
		}

		testcheck.Elapse(30 * time.Second)
		if got := len(s.Drain(s.QueueURL("q"))); got != count {
			t.Errorf("the queue has %d of %d publications", got, count)
		}
	})
}
