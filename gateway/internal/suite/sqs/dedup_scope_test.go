package sqs_test

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func scopeChange(scope string) object {
	return teststack.SetAttributesParams("q.fifo", object{"DeduplicationScope": scope})
}

// sendOneID sends a message to each group, all with the same deduplication ID. The body is the group.
func sendOneID(s *teststack.Stack, id string, groups ...string) {
	s.T.Helper()
	for _, group := range groups {
		s.Call("SendMessage", object{"QueueUrl": "q.fifo", "MessageBody": group, "MessageGroupId": group, "MessageDeduplicationId": id})
	}
}

func wantGroups(s *teststack.Stack, want ...string) {
	s.T.Helper()
	got := s.Drain("q.fifo")
	slices.Sort(got)
	if !slices.Equal(got, want) {
		s.T.Errorf("received %q, want %q", got, want)
	}
}

func TestDeduplicationScopeChangesBothWays(t *testing.T) {
	t.Parallel()
	for _, created := range []string{"queue", "messageGroup"} {
		teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
			s.CreateQueue("q.fifo", object{"FifoQueue": "true", "DeduplicationScope": created})
			for _, round := range []string{"1", "2"} {
				s.Call("SetQueueAttributes", scopeChange("queue"))
				sendOneID(s, "wide"+round, "ann", "bob")
				s.Call("SetQueueAttributes", scopeChange("queue")) // The current value needs no empty queue.
				wantGroups(s, "ann")

				s.Call("SetQueueAttributes", scopeChange("messageGroup"))
				sendOneID(s, "narrow"+round, "ann", "bob", "eve", "bob")
				s.Call("SetQueueAttributes", scopeChange("messageGroup"))
				s.WantError("SetQueueAttributes", scopeChange("queue"), http.StatusBadRequest, "only while the queue is empty")
				s.WantStoredAttribute("q.fifo", "DeduplicationScope", "messageGroup")
				wantGroups(s, "ann", "bob", "eve")
				if round == "1" {
					testcheck.Must(t, s.Control.Split("/local/q.fifo", 0))
				}
			}
		})
	}
}

func TestDeduplicationScopeStaysWhileAnyMessageIsStored(t *testing.T) {
	t.Parallel()
	for name, store := range map[string]func(s *teststack.Stack){
		"in flight": func(s *teststack.Stack) {
			sendOneID(s, "1", "ann")
			s.Receive("q.fifo", nil)
		},
		"delayed": func(s *teststack.Stack) {
			s.Call("SetQueueAttributes", teststack.SetAttributesParams("q.fifo", object{"DelaySeconds": "600"}))
			sendOneID(s, "1", "ann")
			s.Receive("q.fifo", nil)
		},
		"of another writer": func(s *teststack.Stack) {
			s.Receive("q.fifo", nil)
			s.WriteRecords("/local/q.fifo", 0, "app", teststack.TextRecord("m"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
				s.CreateQueue("q.fifo", object{"FifoQueue": "true", "DeduplicationScope": "messageGroup"})
				store(s)
				s.WantError("SetQueueAttributes", scopeChange("queue"), http.StatusBadRequest, "only while the queue is empty")
			})
		})
	}
}

func TestShardsKeepTheirDeduplicationScope(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		s.CreateQueue("q.fifo", teststack.Sharded("q.fifo", 2))
		s.WantError("SetQueueAttributes", scopeChange("queue"), http.StatusBadRequest, "several shards")
	})
}

// The owner learns of the change only when it confirms what it took for a duplicate.
func TestLaggingOwnerDropsNoSendByTheFormerScope(t *testing.T) {
	t.Parallel()
	teststack.RunFleet(t, func(_ *testing.T, f *teststack.Fleet) {
		f.All[0].CreateQueue("q.fifo", object{"FifoQueue": "true"})
		owner, others := f.Owner("q.fifo")
		sendOneID(owner.Stack, "1", "ann")

		thaw := owner.FreezeCatalog(func() {})
		others[0].Call("SetQueueAttributes", scopeChange("messageGroup"))
		time.AfterFunc(time.Second, thaw)
		sendOneID(owner.Stack, "1", "bob", "eve")
		wantGroups(owner.Stack, "ann", "bob", "eve")
	})
}

// sendID sends a message whose body is its group, and returns the message ID.
func sendID(s *teststack.Stack, id, group string) string {
	s.T.Helper()
	in := object{"QueueUrl": "q.fifo", "MessageBody": group, "MessageGroupId": group, "MessageDeduplicationId": id}
	return teststack.Text(s.CallWithRetries("SendMessage", in)["MessageId"])
}

func TestChangeOfScopeForgetsNoID(t *testing.T) {
	t.Parallel()
	for from, to := range map[string]string{"queue": "messageGroup", "messageGroup": "queue"} {
		for _, event := range []string{"nothing", "split", "failover"} {
			t.Run(from+" and "+event, func(t *testing.T) {
				teststack.RunFleet(t, func(t *testing.T, f *teststack.Fleet) {
					f.All[0].CreateQueue("q.fifo", object{"FifoQueue": "true", "DeduplicationScope": from})
					owner, others := f.Owner("q.fifo")
					s := others[0].Stack
					first := sendID(s, "1", "ann")
					wantGroups(s, "ann")

					s.Call("SetQueueAttributes", scopeChange(to))
					switch event {
					case "split":
						testcheck.Must(t, s.Control.Split("/local/q.fifo", 0))
					case "failover":
						f.Kill(owner)
					}
					if again := sendID(s, "1", "ann"); again != first {
						t.Errorf("the retry got the message ID %s, want %s", again, first)
					}
					sendID(s, "1", "bob")
					sendID(s, "1", "bob")
					sendID(s, "1", "ann")
					wantGroups(s, "bob")

					testcheck.Sleep(5 * time.Minute)
					sendID(s, "1", "ann")
					wantGroups(s, "ann")
				})
			})
		}
	}
}

func TestPurgeClearsTheIDsOfTheFormerScope(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
		sendOneID(s, "1", "ann")
		s.Call("SetQueueAttributes", scopeChange("messageGroup"))
		s.Call("PurgeQueue", object{"QueueUrl": "q.fifo"})
		sendOneID(s, "1", "ann")
		wantGroups(s, "ann")
	})
}

// The topic has removed ann's message, and bob's is the next one there.
func TestSendIsDeliveredIfTheGroupOfItsIDIsUnknown(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
		sendOneID(s, "1", "ann")
		wantGroups(s, "ann")
		testcheck.Must(t, s.Control.Expire("/local/q.fifo"))
		sendOneID(s, "2", "bob")
		wantGroups(s, "bob")

		s.Call("SetQueueAttributes", scopeChange("messageGroup"))
		sendOneID(s, "1", "bob")
		wantGroups(s, "bob")
	})
}

func TestChangeOfAnSNSTopicsScopeForgetsNoID(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		const arn = teststack.TopicARNPrefix + "news.fifo"
		publish := func(group string) {
			s.CallSNS("Publish", "TopicArn", arn, "Message", group, "MessageGroupId", group, "MessageDeduplicationId", "1")
		}
		s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
		s.SubscribeRaw(s.CreateSNSTopic("news.fifo", nil), "q.fifo")
		publish("ann")
		wantGroups(s, "ann")

		s.CallSNS("SetTopicAttributes", "TopicArn", arn, "AttributeName", "FifoThroughputScope", "AttributeValue", "MessageGroup")
		publish("ann")
		publish("bob")
		wantGroups(s, "bob")
	})
}
