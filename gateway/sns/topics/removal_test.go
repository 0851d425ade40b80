package topics_test

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/codec"
	"sqsgate/gateway"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

const (
	// latency is the distance to the cluster.
	latency = 10 * time.Millisecond
	// failingAfter is enough time for a write to a queue to time out.
	failingAfter = 15 * time.Second
	// stillDelivering is the response to a removal that has run out of time.
	stillDelivering = "503 ServiceUnavailable Messages that were published earlier are still being delivered"
)

// removal returns the request that ends a subscription.
type removal func(s *teststack.Stack, subscriptionARN string) *http.Request

// forEachRemoval runs a test in virtual time for each action that ends a subscription.
func forEachRemoval(t *testing.T, test func(t *testing.T, remove removal)) {
	for name, remove := range map[string]removal{
		"Unsubscribe": func(s *teststack.Stack, arn string) *http.Request {
			return s.SNSRequest("Unsubscribe", "SubscriptionArn", arn)
		},
		"DeleteTopic": func(s *teststack.Stack, arn string) *http.Request {
			return s.SNSRequest("DeleteTopic", "TopicArn", arn[:strings.LastIndex(arn, ":")])
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { test(t, remove) })
		})
	}
}

func distantStack(t *testing.T) *teststack.Stack {
	return teststack.New(t, teststack.Options{
		Log:     new(testcheck.Log),
		Server:  func(o *topicd.Options) { o.Latency = latency },
		Gateway: func(o *gateway.Options) { o.RequestTimeout = 10 * time.Second },
	})
}

// subscribeNew creates a topic and a queue of one name, and returns the ARN of a raw subscription between them.
func subscribeNew(s *teststack.Stack, name string, attributes ...string) string {
	var ofTopic []string
	var ofQueue map[string]any
	if strings.HasSuffix(name, ".fifo") {
		ofTopic = []string{"FifoTopic", "true", "ContentBasedDeduplication", "true"}
		ofQueue = map[string]any{"FifoQueue": "true"}
	}
	s.CreateQueue(name, ofQueue)
	s.CallSNS("CreateTopic", teststack.CreateTopicParams(name, ofTopic...)...)

	attributes = append(attributes, "RawMessageDelivery", "true")
	return s.CallSNS("Subscribe", teststack.SubscribeParams(name, name, attributes...)...).Text("SubscriptionArn")
}

func publishEach(s *teststack.Stack, topic string, bodies ...string) {
	for _, body := range bodies {
		s.CallSNS("Publish", "TopicArn", teststack.TopicARNPrefix+topic, "Message", body, "MessageGroupId", "g")
	}
}

// wantArrived checks the messages of a queue, in any order.
func wantArrived(s *teststack.Stack, queue string, want ...string) {
	s.T.Helper()
	if got := s.Drain(queue); !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		s.T.Errorf("%s has got %q, want %q", queue, got, want)
	}
}

// slowDown delays each write to a queue, without failing it.
func slowDown(s *teststack.Stack, queue string, delay time.Duration) (undo func()) {
	return s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
		if p.Direction == topicd.FromClient && p.Method == "StreamWrite" && p.Path == "/local/"+queue {
			return topicd.Fault{Delay: delay}
		}
		return topicd.Fault{}
	})
}

func TestRemovalFirstDeliversThroughAnyGateway(t *testing.T) {
	t.Parallel()
	forEachRemoval(t, func(t *testing.T, remove removal) {
		f := teststack.NewFleet(t, teststack.FleetOptions{Latency: latency, Log: new(testcheck.Log)}, "a", "b")
		for i, name := range []string{"t0", "t1", "t2.fifo", "t3.fifo"} {
			arn := subscribeNew(f.All[0].Stack, name)
			undo := slowDown(f.All[0].Stack, name, 1500*time.Millisecond) // The subscription lags, so a short poll would not wait for it.
			owner, other := f.SubscriptionOwner(name, name)
			gateways := []*teststack.Stack{owner.Stack, other.Stack}

			publishEach(gateways[i%2], name, "1", "2", "2b")
			gateways[1-i%2].WantSNS(remove(gateways[1-i%2], arn), "200")
			undo()
			wantArrived(owner.Stack, name, "1", "2", "2b")
		}
	})
}

func TestRemovalWaitsForTheOwnerToRead(t *testing.T) {
	t.Parallel()
	forEachRemoval(t, func(t *testing.T, remove removal) {
		f := teststack.NewFleet(t, teststack.FleetOptions{Latency: latency, Log: new(testcheck.Log)}, "a", "b")
		arn := subscribeNew(f.All[0].Stack, "t")
		_, other := f.SubscriptionOwner("t", "t")
		testcheck.Elapse(time.Second)
		defer f.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Direction != topicd.FromClient && p.Method == "StreamRead" && p.Path == teststack.StateRoot+"/sns/t" {
				return topicd.Fault{Delay: time.Second}
			}
			return topicd.Fault{}
		})()

		publishEach(other.Stack, "t", "1")
		other.WantSNS(remove(other.Stack, arn), "200")
		wantArrived(other.Stack, "t", "1")
	})
}

func TestRemovalFirstDeliversFromATopicThatIsNotLoaded(t *testing.T) {
	t.Parallel()
	forEachRemoval(t, func(t *testing.T, remove removal) {
		server := testserver.Start(t, topicd.Options{Latency: latency})
		s := teststack.New(t, teststack.Options{SharedServer: server, Log: new(testcheck.Log)})
		arn := subscribeNew(s, "t")
		restore := s.RejectWriteSessions("t")
		publishEach(s, "t", "1", "2")

		testcheck.Must(t, s.Consumer.Close(t.Context()))
		restore()
		s = s.Restart(t, server)
		s.WantSNS(remove(s, arn), "200")
		wantArrived(s, "t", "1", "2")
	})
}

func TestRemovalFirstDeliversAcrossSplits(t *testing.T) {
	t.Parallel()
	forEachRemoval(t, func(t *testing.T, remove removal) {
		s := distantStack(t)
		for _, name := range []string{"t", "t.fifo"} {
			arn := subscribeNew(s, name)
			var want []string
			for _, parent := range []int64{0, 1, 2, 3} {
				for i := range 4 {
					body := fmt.Sprint(parent, "-", i)
					s.CallSNS("Publish", "TopicArn", teststack.TopicARNPrefix+name, "Message", body, "MessageGroupId", fmt.Sprint(i))
					want = append(want, body)
				}
				testcheck.Must(t, s.Control.Split(teststack.StateRoot+"/sns/"+name, parent))
			}
			publishEach(s, name, "last", "last")
			if name == "t" { // The FIFO topic ends with a duplicate, which it drops.
				want = append(want, "last")
			}

			s.WantSNS(remove(s, arn), "200")
			wantArrived(s, name, append(want, "last")...)
		}
	})
}

func TestDeleteTopicWaitsForEachHealthySubscription(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := distantStack(t)
		subscribeNew(s, "t")
		for _, queue := range []string{"failing", "slow", "dead"} {
			s.CreateQueue(queue, nil)
		}
		for _, queue := range []string{"failing", "missing", "slow"} {
			s.CallSNS("Subscribe", teststack.SubscribeParams("t", queue, "RawMessageDelivery", "true")...)
		}
		redrive := teststack.SubscriptionRedrivePolicy("dead")
		s.CallSNS("Subscribe", teststack.SubscribeParams("t", "redriven", "RawMessageDelivery", "true", "RedrivePolicy", redrive)...)
		defer s.RejectWriteSessions("failing")()
		publishEach(s, "t", "1")
		testcheck.Elapse(failingAfter)

		defer slowDown(s, "slow", 500*time.Millisecond)()
		defer slowDown(s, "dead", time.Second)()
		publishEach(s, "t", "2")
		s.CallSNS("DeleteTopic", "TopicArn", teststack.TopicARNPrefix+"t")
		for _, queue := range []string{"t", "slow", "dead"} {
			wantArrived(s, queue, "1", "2")
		}
	})
}

func TestRemovalIsQuickIfNothingCanBeDelivered(t *testing.T) {
	t.Parallel()
	forEachRemoval(t, func(t *testing.T, remove removal) {
		s := distantStack(t)
		deleteQueue := func(name string) { s.Call("DeleteQueue", map[string]any{"QueueUrl": name}) }
		cases := map[string]func(name string) (arn string){
			"delivered": func(name string) string {
				arn := subscribeNew(s, name)
				publishEach(s, name, "1")
				s.Receive(name, nil)
				return arn
			},
			"filtered": func(name string) string {
				arn := subscribeNew(s, name, "FilterPolicy", `{"kind":["other"]}`)
				testcheck.Elapse(time.Second)
				publishEach(s, name, "1")
				return arn
			},
			"older": func(name string) string {
				s.CallSNS("CreateTopic", teststack.CreateTopicParams(name)...)
				publishEach(s, name, "1")
				return subscribeNew(s, name)
			},
			"deleted": func(name string) string {
				arn := subscribeNew(s, name)
				t.Cleanup(slowDown(s, name, 5*time.Second))
				publishEach(s, name, "1")
				deleteQueue(name)
				return arn
			},
			"dropped": func(name string) string {
				arn := subscribeNew(s, name)
				s.DropYDBTopic(teststack.StateRoot + "/sns/" + name)
				return arn
			},
			"failing": func(name string) string {
				arn := subscribeNew(s, name)
				t.Cleanup(s.RejectWriteSessions(name))
				publishEach(s, name, "1")
				testcheck.Elapse(failingAfter)
				return arn
			},
			"denied": func(name string) string {
				t.Cleanup(s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
					if p.Direction == topicd.FromClient && p.Method == "StreamRead" && p.Path == teststack.StateRoot+"/sns/"+name {
						return topicd.Fault{Status: Ydb.StatusIds_UNAUTHORIZED}
					}
					return topicd.Fault{}
				}))
				arn := subscribeNew(s, name)
				publishEach(s, name, "1")
				testcheck.Elapse(failingAfter)
				return arn
			},
		}

		measure := func(arn string) time.Duration {
			began := time.Now()
			s.WantSNS(remove(s, arn), "200")
			return time.Since(began)
		}
		empty := measure(subscribeNew(s, "empty"))
		if empty > 20*latency {
			t.Errorf("without messages, the removal took %v", empty)
		}
		for name, prepare := range cases {
			if took := measure(prepare(name)); took > empty+3*latency {
				t.Errorf("%s: the removal took %v, want about %v as without messages", name, took, empty)
			}
		}
	})
}

// backlogged subscribes a queue that takes about a second for each message of publishLarge.
func backlogged(s *teststack.Stack) (arn string, publishLarge func(n int)) {
	arn = subscribeNew(s, "t")
	s.T.Cleanup(slowDown(s, "t", time.Second))
	topic, err := s.SNS().Topic(s.T.Context(), "t")
	testcheck.Must(s.T, err)

	large := codec.Message{Body: bytes.Repeat([]byte("x"), 64<<10), GroupID: "g"}
	return arn, func(n int) { s.PublishMessages(topic, slices.Repeat([]codec.Message{large}, n)...) }
}

// retryRemoval repeats a removal until it succeeds. Each failure must keep the subscription.
func retryRemoval(s *teststack.Stack, remove removal, arn string) {
	s.T.Helper()
	for range 10 {
		outcome := s.DoSNS(remove(s, arn)).Outcome()
		if outcome == "200" {
			return
		}
		if !strings.HasPrefix(outcome, stillDelivering) {
			s.T.Fatalf("got %q, want %q", outcome, stillDelivering)
		}
		s.CallSNS("GetSubscriptionAttributes", "SubscriptionArn", arn)
	}
	s.T.Fatal("the removal keeps failing")
}

func TestRetriedRemovalLosesNothingOncePublishersStop(t *testing.T) {
	t.Parallel()
	forEachRemoval(t, func(t *testing.T, remove removal) {
		s := distantStack(t)
		arn, publishLarge := backlogged(s)
		publishLarge(10)
		s.WantSNS(remove(s, arn), stillDelivering)

		publishLarge(15)
		retryRemoval(s, remove, arn)
		s.WantVisible("t", 25)
	})
}

// keepPublishing publishes a body to the topic t at an interval. stop returns the number of acknowledged messages.
func keepPublishing(s *teststack.Stack, body string, interval time.Duration) (stop func() int) {
	ctx, cancel := context.WithCancel(s.T.Context())
	var publishing sync.WaitGroup
	acknowledged := 0
	publishing.Go(func() {
		for teststack.Sleep(ctx, interval) {
			request := s.SNSRequest("Publish", "TopicArn", teststack.TopicARNPrefix+"t", "Message", body, "MessageGroupId", "g")
			if s.DoSNS(request).Outcome() == "200" {
				acknowledged++
			}
		}
	})
	return func() int {
		cancel()
		publishing.Wait()
		return acknowledged
	}
}

func TestContinuingPublishersDoNotPreventTheRemovalOfAHealthySubscription(t *testing.T) {
	t.Parallel()
	forEachRemoval(t, func(t *testing.T, remove removal) {
		s := distantStack(t)
		arn := subscribeNew(s, "t")
		defer keepPublishing(s, "1", latency)()
		testcheck.Elapse(time.Second)
		s.WantSNS(remove(s, arn), "200")
	})
}

func TestRemovalIsRefusedUntilAFilterLetsTheSubscriptionCatchUp(t *testing.T) {
	t.Parallel()
	forEachRemoval(t, func(t *testing.T, remove removal) {
		f := teststack.NewFleet(t, teststack.FleetOptions{Latency: latency, Log: new(testcheck.Log)}, "a", "b")
		const backlog = 18
		arn, publishLarge := backlogged(f.All[0].Stack)
		owner, other := f.SubscriptionOwner("t", "t")
		publishLarge(backlog)

		// These messages come faster than the queue takes them.
		body := strings.Repeat("y", 64<<10)
		stop := keepPublishing(owner.Stack, body, 700*time.Millisecond)
		defer stop()
		for range 4 {
			other.WantSNS(remove(other.Stack, arn), stillDelivering)
		}
		want := backlog + stop()

		other.CallSNS("SetSubscriptionAttributes", "SubscriptionArn", arn, "AttributeName", "FilterPolicy", "AttributeValue", `{"none":["none"]}`)
		defer keepPublishing(owner.Stack, body, 700*time.Millisecond)()
		retryRemoval(other.Stack, remove, arn)
		if got := len(f.StoredBodies("/local/t")); got != want {
			t.Errorf("%d messages have arrived, want the %d that preceded the filter", got, want)
		}
	})
}

func TestRemovalDoesNotTrustAReplacedFilter(t *testing.T) {
	t.Parallel()
	forEachRemoval(t, func(t *testing.T, remove removal) {
		f := teststack.NewFleet(t, teststack.FleetOptions{Latency: latency, Log: new(testcheck.Log)}, "a", "b")
		arn := subscribeNew(f.All[0].Stack, "t", "FilterPolicy", `{"kind":["other"]}`)
		owner, other := f.SubscriptionOwner("t", "t")
		testcheck.Elapse(time.Second)

		// The owner reads the message before it learns that the filter is gone.
		thaw := owner.FreezeCatalog(func() {})
		defer time.AfterFunc(2*time.Second, thaw).Stop()
		defer thaw()
		other.CallSNS("SetSubscriptionAttributes", "SubscriptionArn", arn, "AttributeName", "FilterPolicy", "AttributeValue", "{}")
		publishEach(other.Stack, "t", "1")

		other.WantSNS(remove(other.Stack, arn), "200")
		wantArrived(other.Stack, "t", "1")
	})
}

func TestWaitingDeleteTopicSparesANewTopicOfTheSameName(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := teststack.New(t, teststack.Options{Log: new(testcheck.Log)})
		_, publishLarge := backlogged(s)
		publishLarge(10)

		var deleting sync.WaitGroup
		deleting.Go(func() { s.CallSNS("DeleteTopic", "TopicArn", teststack.TopicARNPrefix+"t") })
		testcheck.Elapse(time.Second)
		testcheck.Must(t, s.SNS().DeleteTopic(t.Context(), "t"))
		s.CreateSNSTopic("t", nil)

		deleting.Wait()
		s.CallSNS("GetTopicAttributes", "TopicArn", teststack.TopicARNPrefix+"t")
	})
}
