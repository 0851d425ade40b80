package mixed_test

import (
	"net/http"
	"testing"
	"time"

	"sqsgate/gateway"
	"sqsgate/gateway/internal/teststack"
	"sqsgate/gateway/movetask"
	"sqsgate/internal/testcheck"
)

func TestAnyTopicCanBeReadInOrder(t *testing.T) {
	teststack.InBubble(t, teststack.Parts{}, func(t *testing.T, s *teststack.Stack) {
		standard := s.Create("events", nil)
		s.Write("/local/events", 0, "first", teststack.TextRecord("created"))
		s.Write("/local/events", 0, "restarted", teststack.TextRecord("paid"))
		s.SendBodies(standard, "shipped")

		q := s.Create("events@billing.fifo", object{"FifoQueue": "true"})
		wantDefaultGroup(s, q, "single")
		wantInOrder(s, q, "created", "paid", "shipped")

		s.Create("events@parallel.fifo", fifoWithGroup("producer"))
		wantDefaultGroup(s, s.Create("events@parallel.fifo", object{"FifoQueue": "true"}), "producer")

		testcheck.Must(t, s.Control.CreateChangefeed("orders/feed", 1))
		testcheck.Must(t, s.Control.AppendChangefeed("orders/feed", 0, []byte("insert"), []byte("update")))
		wantInOrder(s, s.Create("orders/feed@billing.fifo", object{"FifoQueue": "true"}), "insert", "update")
	})
}

func TestSuffixOfAConsumerAloneMakesNoFIFOQueue(t *testing.T) {
	teststack.InBubble(t, teststack.Parts{}, func(t *testing.T, s *teststack.Stack) {
		s.MakeTopic("/local/jobs", 1, "adopted.fifo")
		s.Create("jobs@created.fifo", nil)

		for _, name := range []string{"jobs@adopted.fifo", "jobs@created.fifo"} {
			s.WantError("CreateQueue", object{"QueueName": name, "Attributes": object{"FifoQueue": "true"}}, http.StatusBadRequest, "attribute FifoQueue")
			s.SendBodies(s.URLOf(name), "without a group")
		}
		if n := len(s.Drain(s.URLOf("jobs@adopted.fifo"))); n != 2 {
			t.Errorf("received %d of 2 messages", n)
		}
	})
}

func TestReceiveOnlyQueueRejectsAllWrites(t *testing.T) {
	withTasks := teststack.Parts{Gateway: func(o *gateway.Options) {
		tasks, err := movetask.New(movetask.Options{Catalog: o.Catalog})
		testcheck.Must(t, err)
		o.MoveTasks = tasks
	}}
	teststack.InBubble(t, withTasks, func(_ *testing.T, s *teststack.Stack) {
		const name, rejected, why = "events@c.fifo", http.StatusBadRequest, "receive-only"
		dead := s.Create("dead.fifo", object{"FifoQueue": "true"})
		q := s.Create(name, object{"FifoQueue": "true"})
		s.Call("SetQueueAttributes", object{"QueueUrl": q, "Attributes": teststack.RedriveTo("dead.fifo")})
		s.FanOut("t.fifo", nil)

		s.WantError("SendMessage", object{"QueueUrl": q, "MessageBody": "x"}, rejected, why)
		s.WantError("SendMessageBatch", object{"QueueUrl": q, "Entries": []object{{"Id": "1", "MessageBody": "x"}}}, rejected, why)
		s.WantError("SetQueueAttributes", object{"QueueUrl": dead, "Attributes": teststack.RedriveTo(name)}, rejected, why)
		s.WantError("StartMessageMoveTask", object{"SourceArn": teststack.ARNPrefix + "dead.fifo"}, rejected, why)
		s.WantError("StartMessageMoveTask", object{"SourceArn": teststack.ARNPrefix + "dead.fifo", "DestinationArn": teststack.ARNPrefix + name}, rejected, why)
		s.WantOutcome(s.SNSRequest("Subscribe", "TopicArn", teststack.TopicPrefix+"t.fifo", "Protocol", "sqs", "Endpoint", teststack.ARNPrefix+name),
			"400 InvalidParameter Invalid parameter: Endpoint Reason: events@c.fifo is a receive-only queue, whose topic's name does not end in .fifo.")
	})
}

// A redrive policy and a subscription can be older than the queue that they name.
func TestEarlierSourcesDoNotWriteToAReceiveOnlyQueue(t *testing.T) {
	teststack.InBubble(t, teststack.Parts{}, func(t *testing.T, s *teststack.Stack) {
		const name = "events@c.fifo"
		target := s.Create(name, nil)
		source := s.Create("source", teststack.RedriveTo(name))
		s.Create("undelivered", nil)
		topic := s.FanOut("t", nil)
		s.SubscribeRaw(topic, name, "RedrivePolicy", `{"deadLetterTargetArn":"`+teststack.ARNPrefix+`undelivered"}`)
		s.Call("DeleteQueue", object{"QueueUrl": target})
		testcheck.Elapse(2 * time.Minute)
		s.Create(name, object{"FifoQueue": "true"})

		s.WriteBodies(topic, "publication")
		s.SendBodies(source, "poison")
		for range 3 {
			if got := s.Messages(source, nil); len(got) != 1 {
				t.Fatalf("the source queue has delivered %v", got)
			}
			testcheck.Elapse(time.Minute)
		}

		s.WantBodies("undelivered", "publication")
		s.WantVisible(target, 0)
	})
}
