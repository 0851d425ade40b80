package gateway_test

import (
	"net/http"
	"testing"
	"time"

	"sqsgate/gateway"
	"sqsgate/gateway/movetask"
	"sqsgate/internal/testcheck"
)

func TestAnyTopicCanBeReadInOrder(t *testing.T) {
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		standard := s.create("events", nil)
		s.write("/local/events", 0, "first", textRecord("created"))
		s.write("/local/events", 0, "restarted", textRecord("paid"))
		s.sendBodies(standard, "shipped")

		q := s.create("events@billing.fifo", object{"FifoQueue": "true"})
		s.wantDefaultGroup(q, "single")
		s.wantInOrder(q, "created", "paid", "shipped")

		s.create("events@parallel.fifo", fifoWithGroup("producer"))
		s.wantDefaultGroup(s.create("events@parallel.fifo", object{"FifoQueue": "true"}), "producer")

		testcheck.Must(t, s.control.CreateChangefeed("orders/feed", 1))
		testcheck.Must(t, s.control.AppendChangefeed("orders/feed", 0, []byte("insert"), []byte("update")))
		s.wantInOrder(s.create("orders/feed@billing.fifo", object{"FifoQueue": "true"}), "insert", "update")
	})
}

func TestSuffixOfAConsumerAloneMakesNoFIFOQueue(t *testing.T) {
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		s.makeTopic("/local/jobs", 1, "adopted.fifo")
		s.create("jobs@created.fifo", nil)

		for _, name := range []string{"jobs@adopted.fifo", "jobs@created.fifo"} {
			s.wantError("CreateQueue", object{"QueueName": name, "Attributes": object{"FifoQueue": "true"}}, http.StatusBadRequest, "attribute FifoQueue")
			s.sendBodies(s.urlOf(name), "without a group")
		}
		if n := len(s.drain(s.urlOf("jobs@adopted.fifo"))); n != 2 {
			t.Errorf("received %d of 2 messages", n)
		}
	})
}

func TestReceiveOnlyQueueRejectsAllWrites(t *testing.T) {
	withTasks := parts{gateway: func(o *gateway.Options) {
		tasks, err := movetask.New(movetask.Options{Catalog: o.Catalog})
		testcheck.Must(t, err)
		o.MoveTasks = tasks
	}}
	inBubble(t, withTasks, func(_ *testing.T, s *stack) {
		const name, rejected, why = "events@c.fifo", http.StatusBadRequest, "receive-only"
		dead := s.create("dead.fifo", object{"FifoQueue": "true"})
		q := s.create(name, object{"FifoQueue": "true"})
		s.call("SetQueueAttributes", object{"QueueUrl": q, "Attributes": redriveTo("dead.fifo")})
		s.fanOut("t.fifo", nil)

		s.wantError("SendMessage", object{"QueueUrl": q, "MessageBody": "x"}, rejected, why)
		s.wantError("SendMessageBatch", object{"QueueUrl": q, "Entries": []object{{"Id": "1", "MessageBody": "x"}}}, rejected, why)
		s.wantError("SetQueueAttributes", object{"QueueUrl": dead, "Attributes": redriveTo(name)}, rejected, why)
		s.wantError("StartMessageMoveTask", object{"SourceArn": arnPrefix + "dead.fifo"}, rejected, why)
		s.wantError("StartMessageMoveTask", object{"SourceArn": arnPrefix + "dead.fifo", "DestinationArn": arnPrefix + name}, rejected, why)
		s.wantOutcome(s.snsRequest("Subscribe", "TopicArn", topicPrefix+"t.fifo", "Protocol", "sqs", "Endpoint", arnPrefix+name),
			"400 InvalidParameter Invalid parameter: Endpoint Reason: events@c.fifo is a receive-only queue, whose topic's name does not end in .fifo.")
	})
}

// A redrive policy and a subscription can be older than the queue that they name.
func TestEarlierSourcesDoNotWriteToAReceiveOnlyQueue(t *testing.T) {
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		const name = "events@c.fifo"
		target := s.create(name, nil)
		source := s.create("source", redriveTo(name))
		s.create("undelivered", nil)
		topic := s.fanOut("t", nil)
		s.subscribeRaw(topic, name, "RedrivePolicy", `{"deadLetterTargetArn":"`+arnPrefix+`undelivered"}`)
		s.call("DeleteQueue", object{"QueueUrl": target})
		testcheck.Elapse(2 * time.Minute)
		s.create(name, object{"FifoQueue": "true"})

		s.writeBodies(topic, "publication")
		s.sendBodies(source, "poison")
		for range 3 {
			if got := s.messages(source, nil); len(got) != 1 {
				t.Fatalf("the source queue has delivered %v", got)
			}
			testcheck.Elapse(time.Minute)
		}

		s.wantBodies("undelivered", "publication")
		s.wantVisible(target, 0)
	})
}
