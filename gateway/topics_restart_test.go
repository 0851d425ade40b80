package gateway_test

import (
	"errors"
	"maps"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/internal/testcheck"
	"sqsgate/internal/testserver"
	"sqsgate/internal/testsize"
	"sqsgate/topicd"
)

// startOn starts a single gateway on a topic server that outlives it, in virtual time.
func startOn(t *testing.T, server *testserver.Server) *stack {
	t.Helper()
	s := parts{on: server, log: new(testcheck.Log)}.assemble(t)
	s.control = server.Control
	s.url = "http://127.0.0.1:9324"
	s.client = &http.Client{Transport: direct{s.handler}}
	return s
}

// restartOn stops a gateway gracefully and starts another one.
func (s *stack) restartOn(t *testing.T, server *testserver.Server) *stack {
	t.Helper()
	testcheck.Must(t, errors.Join(s.pool.Close(t.Context()), s.consumer.Close(t.Context())))
	s.stopCatalog()
	return startOn(t, server)
}

// publishWithADeadLetter leaves nine deliveries and then a dead letter that no checkpoint has passed yet.
func (s *stack) publishWithADeadLetter(t *testing.T) {
	t.Helper()
	topic := s.fanOut("t", nil)
	s.writeBodies(topic, "first")
	testcheck.Elapse(200 * time.Millisecond) // a checkpoint is saved, and the next one is due in a second
	s.writeBodies(topic, numbers(0, 9)...)
	s.writeTo(topic, attributed("unacceptable", 11)) // A raw delivery allows ten attributes.
	testcheck.Elapse(100 * time.Millisecond)
	s.wantOutcomes("t", "q", 10, 0, 1, 0)
}

func (s *stack) subscribeWithDeadLetters(t *testing.T) {
	t.Helper()
	s.create("q", nil)
	s.create("dead", nil)
	s.subscribeRaw(s.fanOut("t", nil), "q", "RedrivePolicy", deadLettersTo("dead"))
	testcheck.Elapse(5 * time.Second)
}

func TestGracefulRestartCountsNothingAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := testserver.Start(t, topicd.Options{})
		s := startOn(t, server)
		s.subscribeWithDeadLetters(t)
		s.publishWithADeadLetter(t)
		s = s.restartOn(t, server)
		testcheck.Elapse(5 * time.Second)
		s.wantOutcomes("t", "q", 0, 0, 0, 0)
	})
}

func TestReopenedPartitionCountsNothingAgain(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{log: new(testcheck.Log)}, func(t *testing.T, s *stack) {
		s.subscribeWithDeadLetters(t)
		s.publishWithADeadLetter(t)
		release := s.control.ThrottleWrites("/local/sqsgate/journal", time.Hour)
		testcheck.Elapse(time.Minute)
		release()
		testcheck.Elapse(time.Minute)
		s.wantOutcomes("t", "q", 10, 0, 1, 0)
	})
}

// The dead-letter queue's mark is above the deliveries, although it has none of them.
func TestCrashCountsNoDeliveryAsADeadLetter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := controlledFleet(t)
		f.all[0].subscribeWithDeadLetters(t)
		owner, other := f.topicOwner("t", "q")
		owner.publishWithADeadLetter(t)
		owner.topics.cut()
		f.lose(owner)
		testcheck.Elapse(time.Minute)
		other.wantOutcomes("t", "q", 0, 0, 1, 0) // the dead letter is counted again
		other.wantBodies("dead", "unacceptable")
	})
}

func TestStoredPublicationDoesNotCountAsExpired(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{log: new(testcheck.Log)}, func(t *testing.T, s *stack) {
		s.create("q", nil)
		topic := s.fanOut("t", nil)
		s.subscribeRaw(topic, "q", "MessageRetentionPeriod", "60")
		acknowledge := s.control.HoldAcks("/local/q")
		s.writeBodies(topic, "1", "2", "3")
		testcheck.Elapse(time.Second)
		restore := s.rejectSessions("q")
		s.writeBodies(topic, "4")
		testcheck.Elapse(90 * time.Second)
		restore()
		acknowledge()
		testcheck.Elapse(30 * time.Second)
		want := map[string]int64{"delivered": 3, "filtered": 0, "dead_lettered": 0, "dropped": 0, "expired": 1}
		if got := s.subscriptionStatus("t", "q").Outcomes; !maps.Equal(got, want) {
			t.Errorf("the outcomes are %v, want %v", got, want)
		}
		s.wantBodies("q", "1", "2", "3")
	})
}

// The server keeps no availability period, so the topic's retention of eight minutes is the limit.
func TestPublicationIsDeadLetteredBeforeItsTopicRemovesIt(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{log: new(testcheck.Log), profile: topicd.ProfileStrict}, func(_ *testing.T, s *stack) {
		s.create("q", nil)
		s.create("dead", nil)
		s.makeTopic("/local/events", 1)
		s.alter(&Ydb_Topic.AlterTopicRequest{Path: "/local/events", SetRetentionPeriod: durationpb.New(8 * time.Minute)})
		topic := s.fanOut("t", settings{"YdbTopic": "events"})
		s.subscribeRaw(topic, "q", "RedrivePolicy", deadLettersTo("dead"))
		defer s.rejectSessions("q")()
		s.writeBodies(topic, "1")
		testcheck.Elapse(5 * time.Minute)
		s.wantBodies("dead")
		testcheck.Elapse(150 * time.Second)
		s.wantBodies("dead", "1")
	})
}

// earliestReadOf returns the earliest write time, in Unix milliseconds, from which a topic is read.
func (s *stack) earliestReadOf(path string) *atomic.Int64 {
	earliest := new(atomic.Int64)
	s.control.Intercept(func(p topicd.Passing) topicd.Fault {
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
func (s *stack) deliverUntilSplit(t *testing.T, limit time.Duration, topic, queue string) (lastRun time.Time) {
	t.Helper()
	polled := time.Now()
	delivered := s.delivered(topic, queue)

	testcheck.Eventually(t, limit, "the queue splits", func() bool {
		testcheck.Elapse(250 * time.Millisecond)

		if now := s.delivered(topic, queue); now > delivered {
			delivered = now
			lastRun = polled
		}
		polled = time.Now()

		return len(s.describe("/local/"+queue).GetPartitions()) > 1
	})
	return lastRun
}

// The queue has just split, so a new owner must search the parent for what its predecessor has written.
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
		s := startOn(t, server)
		s.create("q", object{"YdbPartitionWriteSpeedBytes": "32768"})
		topic := s.fanOut("t", nil)
		s.subscribeRaw(topic, "q")
		s.writeBodies(topic, bodiesOf(count-1, 2000)...)
		s = s.restartOn(t, server) // the next owner inherits the doubt about the whole backlog
		s.writeBodies(topic, "last")
		published := time.Now()
		lastRun := s.deliverUntilSplit(t, splitLimit, "t", "q")

		earliest := s.earliestReadOf("/local/q")
		s = s.restartOn(t, server)
		testcheck.Elapse(3 * time.Second)
		if s.delivered("t", "q") == 0 {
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
		if got := len(s.drain(s.urlOf("q"))); got != count {
			t.Errorf("the queue has %d of %d publications", got, count)
		}
	})
}
