package topics_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// These tests count the messages of a subscribed queue.

func TestRecreatedTopicDoesNotSlowItsQueue(t *testing.T) {
	t.Parallel()
	shortPoll := map[string]any{"WaitTimeSeconds": 0}
	for _, name := range []string{"t", "t.fifo"} {
		teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
			for _, bodies := range [][]string{{"1", "2", "3"}, {"4"}} {
				subscribeNew(s, name)
				testcheck.Elapse(time.Second)
				publishEach(s, name, bodies...)
				if got := s.DrainNow(name); !slices.Equal(got, bodies) {
					t.Errorf("%s: short polls got %q before an empty one, want %q", name, got, bodies)
				}

				began := time.Now()
				s.Receive(name, shortPoll)
				s.WantVisible(name, 0)
				if took := time.Since(began); took > 100*time.Millisecond {
					t.Errorf("%s: an empty poll and a count took %v", name, took)
				}
				s.CallSNS("DeleteTopic", "TopicArn", teststack.TopicARNPrefix+name)
				s.Call("DeleteQueue", map[string]any{"QueueUrl": name})
			}
		})
	}
}

// wantOnlyDelayed checks that a queue has no visible or in-flight messages, and compares its delayed count.
func wantOnlyDelayed(s *teststack.Stack, queue, want string) {
	s.T.Helper()
	const prefix = "ApproximateNumberOfMessages"
	response := s.Call("GetQueueAttributes", map[string]any{"QueueUrl": queue, "AttributeNames": []string{"All"}})
	got, _ := response["Attributes"].(map[string]any)
	if got[prefix] != "0" || got[prefix+"NotVisible"] != "0" || got[prefix+"Delayed"] != want {
		s.T.Errorf("%s has %v visible, %v in-flight and %v delayed messages, want only %s delayed",
			queue, got[prefix], got[prefix+"NotVisible"], got[prefix+"Delayed"], want)
	}
}

func TestEmptyQueueCountsWhatItsSubscriptionsOwe(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{Latency: latency, Log: new(testcheck.Log)}, "a", "b")
		s := f.All[0].Stack
		subscribeToVersion(s, "t", 1)
		s.Declare(teststack.Declarations{Topics: []declared.Topic{{Name: "u", Subscriptions: []declared.Subscription{{Queue: "t@ydb-sqs-consumer"}}}}})
		undo := s.Control.ThrottleWrites("/local/t", time.Hour)
		publishEach(s, "t", event(1, 1), event(1, 1), event(1, 1))
		publishEach(s, "u", "1")

		for _, waited := range []time.Duration{0, 3 * time.Second, time.Minute} { // The writes are pending, late, and timed out.
			testcheck.Elapse(waited)
			for _, gateway := range f.All {
				wantOnlyDelayed(gateway.Stack, "t", "4")
			}
		}

		undo()
		publishEach(s, "t", event(2, 1))
		testcheck.Elapse(failingAfter)
		if got := s.Drain("t"); len(got) != 4 {
			t.Errorf("received %q, want 4 messages", got)
		}
		for _, gateway := range f.All {
			wantOnlyDelayed(gateway.Stack, "t", "0")
		}
	})
}

func TestCountsReachZeroIfNothingWillArrive(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := distantStack(t)

		// Another subscription keeps the filtered messages uncommitted.
		subscribeToVersion(s, "filtered", 1)
		s.CreateQueue("failing", nil)
		s.CallSNS("Subscribe", teststack.SubscribeParams("filtered", "failing")...)
		defer s.RejectWriteSessions("failing")()
		for range 3 {
			publishEach(s, "filtered", event(2, 1))
			wantOnlyDelayed(s, "filtered", "0")
		}

		defer s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Direction == topicd.FromClient && p.Method == "StreamRead" && p.Path == teststack.StateRoot+"/sns/unreadable" {
				return topicd.Fault{Status: Ydb.StatusIds_UNAUTHORIZED}
			}
			return topicd.Fault{}
		})()
		subscribeNew(s, "unreadable")
		publishEach(s, "unreadable", "1")

		testcheck.Elapse(failingAfter)
		wantOnlyDelayed(s, "failing", "0")
		wantOnlyDelayed(s, "unreadable", "0")
	})
}

// The server is slow to reject each write session, so a delivery nearly always times out while it is opening the next one.
func TestCountsStayZeroWhileRejectedSessionIsReopened(t *testing.T) {
	t.Parallel()
	for _, status := range []Ydb.StatusIds_StatusCode{Ydb.StatusIds_BAD_REQUEST, Ydb.StatusIds_UNAUTHORIZED} {
		synctest.Test(t, func(t *testing.T) {
			s := distantStack(t)
			subscribeNew(s, "t")
			defer s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
				if p.Direction == topicd.FromClient && p.Method == "StreamWrite" && p.Path == "/local/t" {
					return topicd.Fault{Status: status, Delay: 1500 * time.Millisecond}
				}
				return topicd.Fault{}
			})()
			publishEach(s, "t", "1")

			for range 5 {
				testcheck.Elapse(failingAfter)
				wantOnlyDelayed(s, "t", "0")
			}
		})
	}
}

// onTopicDescribes applies a fault to each request for the offsets of an SNS topic.
func onTopicDescribes(s *teststack.Stack, fault topicd.Fault) (undo func()) {
	return s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
		if p.Direction == topicd.FromClient && strings.HasPrefix(p.Method, "Describe") && strings.HasPrefix(p.Path, teststack.StateRoot+"/sns/") {
			return fault
		}
		return topicd.Fault{}
	})
}

func TestCountsCheckEachOfManySubscriptions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := distantStack(t)
		s.CreateQueue("q", nil)
		const topics = 70
		for i := range topics {
			name := fmt.Sprintf("t%02d", i)
			s.CallSNS("CreateTopic", teststack.CreateTopicParams(name)...)
			s.CallSNS("Subscribe", teststack.SubscribeParams(name, "q", "FilterPolicyScope", "MessageBody", "FilterPolicy", `{"kind":["a"]}`)...)
		}
		last := fmt.Sprintf("t%02d", topics-1)
		testcheck.Elapse(time.Second)
		defer onTopicDescribes(s, topicd.Fault{Delay: 600 * time.Millisecond})() // Reading the offsets takes two requests.

		publishEach(s, last, `{"kind":"b"}`)
		wantOnlyDelayed(s, "q", "0")

		defer s.Control.ThrottleWrites("/local/q", time.Hour)()
		publishEach(s, last, `{"kind":"a"}`, `{"kind":"a"}`, `{"kind":"a"}`)
		wantOnlyDelayed(s, "q", "3")
	})
}

func TestUncheckedSubscriptionCountsUnlessItNeedsAnOperator(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := distantStack(t)
		subscribeNew(s, "t")
		testcheck.Elapse(time.Second)
		for _, c := range []struct {
			fault topicd.Fault
			want  string
		}{
			{topicd.Fault{Status: Ydb.StatusIds_OVERLOADED}, "1"},
			{topicd.Fault{Drop: true}, "1"},
			{topicd.Fault{Status: Ydb.StatusIds_UNAUTHORIZED}, "0"},
			{topicd.Fault{}, "0"},
		} {
			undo := onTopicDescribes(s, c.fault)
			wantOnlyDelayed(s, "t", c.want)
			undo()
		}

		s.DropYDBTopic(teststack.StateRoot + "/sns/t")
		wantOnlyDelayed(s, "t", "0")
	})
}
