package mixed_test

import (
	"net/http"
	"testing"
	"time"

	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func TestAnyTopicCanBeReadInOrder(t *testing.T) {
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		standard := s.CreateQueue("events", nil)
		s.WriteRecords("/local/events", 0, "first", teststack.TextRecord("created"))
		s.WriteRecords("/local/events", 0, "restarted", teststack.TextRecord("paid"))
		s.Send(standard, "shipped")

		q := s.CreateQueue("events@billing.fifo", object{"FifoQueue": "true"})
		wantDefaultGroup(s, q, "single")
		wantInOrder(s, q, "created", "paid", "shipped")

		s.CreateQueue("events@parallel.fifo", fifoWithGroup("producer"))
		wantDefaultGroup(s, s.CreateQueue("events@parallel.fifo", object{"FifoQueue": "true"}), "producer")

		testcheck.Must(t, s.Control.CreateChangefeed("orders/feed", 1))
		testcheck.Must(t, s.Control.AppendChangefeed("orders/feed", 0, []byte("insert"), []byte("update")))
		wantInOrder(s, s.CreateQueue("orders/feed@billing.fifo", object{"FifoQueue": "true"}), "insert", "update")
	})
}

func TestConsumerWithTheFIFOSuffixIsReadInOrderWhoeverAddsIt(t *testing.T) {
	p := teststack.Options{Catalog: func(o *catalog.Options) { o.AutoCreateConsumer = true }}
	teststack.Run(t, p, func(_ *testing.T, s *teststack.Stack) {
		s.CreateYDBTopic("/local/jobs", 1, "named.fifo")
		s.WriteRecords("/local/jobs", 0, "first", teststack.TextRecord("created"))
		s.WriteRecords("/local/jobs", 0, "restarted", teststack.TextRecord("paid"))
		s.CreateQueue("jobs@named.fifo", object{"FifoQueue": "true"})

		for _, name := range []string{"jobs@named.fifo", "jobs@automatic.fifo"} {
			wantInOrder(s, s.QueueURL(name), "created", "paid")
			wantDefaultGroup(s, s.QueueURL(name), "single")
		}
	})
}

func TestFIFOSNSTopicReadsAnyTopicInOrder(t *testing.T) {
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.CreateYDBTopic("/local/changes", 1)
		q := s.CreateQueue("subscribed.fifo", object{"FifoQueue": "true"})
		s.CallSNS("CreateTopic", teststack.CreateTopicParams("changes.fifo", "YdbTopic", "changes")...)
		s.CallSNS("Subscribe", teststack.AppendAttributes([]string{
			"TopicArn", teststack.TopicARNPrefix + "changes.fifo", "Protocol", "sqs", "Endpoint", teststack.QueueARNPrefix + "subscribed.fifo",
		}, "RawMessageDelivery", "true")...)

		s.WriteRecords("/local/changes", 0, "first", teststack.TextRecord("insert"))
		s.WriteRecords("/local/changes", 0, "restarted", teststack.TextRecord("delete"))
		wantInOrder(s, q, "insert", "delete")

		// A topic that was stored without a default group can still be requested, and reports the one that it uses.
		s.CreateSNSTopic("stored.fifo", teststack.Attributes{"YdbTopic": "changes"})
		s.CallSNS("CreateTopic", teststack.CreateTopicParams("stored.fifo", "YdbTopic", "changes")...)
		stored := sns.Topic{ARN: teststack.TopicARNPrefix + "stored.fifo", Attributes: map[string]string{"YdbTopic": "changes"}}
		if got := stored.Describe(0)["YdbDefaultGroup"]; got != "producer" {
			t.Errorf("the stored topic reports the default group %q", got)
		}
	})
}

func TestReceiveOnlyQueueRejectsAllWrites(t *testing.T) {
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		const name, rejected, why = "events@c.fifo", http.StatusBadRequest, "receive-only"
		dead := s.CreateQueue("dead.fifo", object{"FifoQueue": "true"})
		q := s.CreateQueue(name, object{"FifoQueue": "true"})
		s.Call("SetQueueAttributes", object{"QueueUrl": q, "Attributes": teststack.RedriveTo("dead.fifo")})
		s.CreateSNSTopic("t.fifo", nil)

		s.WantError("SendMessage", object{"QueueUrl": q, "MessageBody": "x"}, rejected, why)
		s.WantError("SendMessageBatch", object{"QueueUrl": q, "Entries": []object{{"Id": "1", "MessageBody": "x"}}}, rejected, why)
		s.WantError("SetQueueAttributes", object{"QueueUrl": dead, "Attributes": teststack.RedriveTo(name)}, rejected, why)
		s.WantError("StartMessageMoveTask", object{"SourceArn": teststack.QueueARNPrefix + "dead.fifo"}, rejected, why)
		s.WantError("StartMessageMoveTask", object{"SourceArn": teststack.QueueARNPrefix + "dead.fifo", "DestinationArn": teststack.QueueARNPrefix + name}, rejected, why)
		s.WantSNS(s.SNSRequest("Subscribe", "TopicArn", teststack.TopicARNPrefix+"t.fifo", "Protocol", "sqs", "Endpoint", teststack.QueueARNPrefix+name),
			"400 InvalidParameter Invalid parameter: Endpoint Reason: events@c.fifo is a receive-only queue, whose topic's name does not end in .fifo.")
	})
}

// A redrive policy and a subscription can be older than the queue that they name.
func TestEarlierSourcesDoNotWriteToAReceiveOnlyQueue(t *testing.T) {
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		const name = "events@c.fifo"
		s.StoreQueue(name)
		target := s.QueueURL(name)
		source := s.CreateQueue("source", teststack.RedriveTo(name))
		s.CreateQueue("undelivered", nil)
		topic := s.CreateSNSTopic("t", nil)
		s.SubscribeRaw(topic, name, "RedrivePolicy", `{"deadLetterTargetArn":"`+teststack.QueueARNPrefix+`undelivered"}`)
		s.Call("DeleteQueue", object{"QueueUrl": target})
		testcheck.Elapse(2 * time.Minute)
		s.CreateQueue(name, object{"FifoQueue": "true"})

		s.Publish(topic, "publication")
		s.Send(source, "poison")
		for range 3 {
			if got := s.Receive(source, nil); len(got) != 1 {
				t.Fatalf("the source queue has delivered %v", got)
			}
			testcheck.Elapse(time.Minute)
		}

		s.WantDrained("undelivered", "publication")
		s.WantVisible(target, 0)
	})
}
