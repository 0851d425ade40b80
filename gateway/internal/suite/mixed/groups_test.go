package mixed_test

import (
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// receiveAll receives with all system attributes, once the queue has loaded what is written.
func receiveAll(s *teststack.Stack, queueURL string) []object {
	s.T.Helper()
	synctest.Wait()
	return s.Receive(queueURL, object{"AttributeNames": []string{"All"}})
}

func attributeOfEach(messages []object, name string) (values []string) {
	for _, m := range messages {
		values = append(values, teststack.Text(teststack.Nested(m, "Attributes")[name]))
	}
	return values
}

// wantInOrder empties a queue, and checks that no message is delivered while the one before it is in flight.
func wantInOrder(s *teststack.Stack, queueURL string, want ...string) {
	s.T.Helper()
	for _, body := range want {
		got := s.Receive(queueURL, object{"MaxNumberOfMessages": 1, "WaitTimeSeconds": 20})
		got = append(got, s.Receive(queueURL, object{"WaitTimeSeconds": 20})...)
		if len(got) != 1 || got[0]["Body"] != body {
			s.T.Fatalf("received %v, want only %s", got, body)
		}
		s.Call("DeleteMessage", object{"QueueUrl": queueURL, "ReceiptHandle": got[0]["ReceiptHandle"]})
	}
	s.WantVisible(queueURL, 0)
}

func wantDefaultGroup(s *teststack.Stack, queueURL, want string) {
	s.T.Helper()
	got := s.Call("GetQueueAttributes", object{"QueueUrl": queueURL, "AttributeNames": []string{"YdbDefaultGroup"}})
	if value := teststack.Text(teststack.Nested(got, "Attributes")["YdbDefaultGroup"]); value != want {
		s.T.Errorf("YdbDefaultGroup is %q, want %q", value, want)
	}
}

func fifoWithGroup(defaultGroup string) object {
	return object{"FifoQueue": "true", "YdbDefaultGroup": defaultGroup}
}

func TestSingleGroupKeepsTheOrderOfTheLog(t *testing.T) {
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		const topic = "/local/q.fifo"
		single := s.CreateQueue("q.fifo", fifoWithGroup("single"))
		byProducer := s.CreateQueue("q.fifo@other", object{"FifoQueue": "true"})
		s.WriteRecords(topic, 0, "first", teststack.TextRecord("created"))
		s.WriteRecords(topic, 0, "restarted", teststack.TextRecord("paid", "__key", ""))
		if got := attributeOfEach(receiveAll(s, byProducer), "MessageGroupId"); !slices.Equal(got, []string{"first", "restarted"}) {
			t.Errorf("by default the groups are %q, want the producer IDs", got)
		}

		testcheck.Must(t, s.Control.Split(topic, 0))
		s.WriteRecords(topic, 2, "", teststack.TextRecord("shipped"))
		s.WantFound("q.fifo", "group=__single", "created", "paid", "shipped")
		wantInOrder(s, single, "created", "paid", "shipped")

		s.WriteRecords(topic, 2, "keyed", teststack.TextRecord("a"), teststack.TextRecord("b", "__key", "own"))
		if got := attributeOfEach(receiveAll(s, single), "MessageGroupId"); !slices.Equal(got, []string{"__single", "own"}) {
			t.Errorf("the groups are %q", got)
		}
	})
}

func TestDeadLettersKeepTheSingleGroup(t *testing.T) {
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		dead := s.CreateQueue("dead.fifo", object{"FifoQueue": "true", "YdbMinActivePartitions": "4"})
		q := s.CreateQueue("q.fifo", fifoWithGroup("single"))
		s.Call("SetQueueAttributes", object{"QueueUrl": q, "Attributes": teststack.RedriveTo("dead.fifo")})
		s.WriteRecords("/local/q.fifo", 0, "first", teststack.TextRecord("created"))
		s.WriteRecords("/local/q.fifo", 0, "restarted", teststack.TextRecord("paid"))

		for range 3 {
			receiveAll(s, q)
			testcheck.Elapse(time.Minute)
		}
		wantInOrder(s, dead, "created", "paid")
	})
}

func TestSNSTopicWithASingleGroup(t *testing.T) {
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.CreateYDBTopic("/local/events", 1)
		q := s.CreateQueue("q.fifo", object{"FifoQueue": "true", "YdbMinActivePartitions": "4"})
		s.CallSNS("CreateTopic", "Name", "t.fifo",
			"Attributes.entry.1.key", "FifoTopic", "Attributes.entry.1.value", "true",
			"Attributes.entry.2.key", "YdbTopic", "Attributes.entry.2.value", "events",
			"Attributes.entry.3.key", "YdbDefaultGroup", "Attributes.entry.3.value", "single")
		topic, err := s.SNS().Topic(t.Context(), "t.fifo")
		testcheck.Must(t, err)
		s.SubscribeRaw(topic, "q.fifo")

		s.WriteRecords("/local/events", 0, "first", teststack.TextRecord("created"))
		s.WriteRecords("/local/events", 0, "restarted", teststack.TextRecord("paid"))
		wantInOrder(s, q, "created", "paid")

		change := s.SNSRequest("SetTopicAttributes", "TopicArn", teststack.TopicARNPrefix+"t.fifo", "AttributeName", "YdbDefaultGroup", "AttributeValue", "producer")
		s.WantSNS(change, "400 InvalidParameter Invalid parameter: YdbDefaultGroup: can be set only when the topic is created.")
	})
}

func TestDefaultGroupIsFixedAtCreation(t *testing.T) {
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		const rejected = http.StatusBadRequest
		q := s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
		wantDefaultGroup(s, q, "producer")
		s.Call("SetQueueAttributes", object{"QueueUrl": q, "Attributes": fifoWithGroup("producer")})
		s.CreateQueue("q.fifo", fifoWithGroup("producer"))

		s.WantError("SetQueueAttributes", object{"QueueUrl": q, "Attributes": fifoWithGroup("single")}, rejected, "fixed at producer")
		s.WantError("CreateQueue", object{"QueueName": "q.fifo", "Attributes": fifoWithGroup("single")}, rejected, "attribute YdbDefaultGroup")
		s.WantError("CreateQueue", object{"QueueName": "r.fifo", "Attributes": fifoWithGroup("one")}, rejected, "producer or single")
		s.WantError("CreateQueue", object{"QueueName": "r", "Attributes": object{"YdbDefaultGroup": "single"}}, rejected, "only when FifoQueue")
	})
}

func TestEveryFIFOMessageShowsItsGroup(t *testing.T) {
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		q := s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
		s.WriteRecords("/local/q.fifo", 0, "", teststack.TextRecord("0"), teststack.TextRecord("1", "__key", "\xff"), teststack.TextRecord("2", "__key", "\x00"), teststack.TextRecord("3", "__key", "заказ"))
		s.WriteRecords("/local/q.fifo", 0, "\x01", teststack.TextRecord("4"))

		got := receiveAll(s, q)
		want := []string{
			"__no_producer", "__md5_00594fd4f42ba43fc1ca0427a0576295", "__md5_93b885adfe0da089cdf634904fd59f71",
			"заказ", "__md5_55a54008ad1ba589aa210d2629c1df41",
		}
		if groups := attributeOfEach(got, "MessageGroupId"); !slices.Equal(groups, want) {
			t.Fatalf("the groups are %q, want %q", groups, want)
		}
		for i, group := range want {
			s.WantFound("q.fifo", "group="+group, teststack.Text(got[i]["Body"]))
		}
	})
}

func TestMisplacedKeysAreCounted(t *testing.T) {
	log := new(testcheck.Log)
	registry := prometheus.NewRegistry()
	teststack.Run(t, teststack.Options{Log: log, Consumer: func(o *consumer.Options) { o.Registerer = registry }}, func(t *testing.T, s *teststack.Stack) {
		s.Metrics = registry
		for name, attributes := range map[string]object{"q.fifo": {"FifoQueue": "true"}, "q": {}} {
			attributes["YdbMinActivePartitions"] = "2"
			q := s.CreateQueue(name, attributes)
			for partition := range 2 {
				right := teststack.TextRecord("right", "__key", teststack.GroupInShard(partition, 2))
				wrong := teststack.TextRecord("wrong", "__key", teststack.GroupInShard(1-partition, 2))
				s.WriteRecords("/local/"+name, int64(partition), teststack.GroupInShard(1-partition, 2), right, wrong, wrong, teststack.TextRecord("no key"))
			}
			if n := len(s.Drain(q)); n != 8 {
				t.Errorf("%s has delivered %d of 8 messages", name, n)
			}
		}

		if n := s.Metric("sqsgate_consumer_misplaced_messages_total"); n != 4 {
			t.Errorf("%d messages are counted, want the 4 of the FIFO queue", n)
		}
		if lines := log.Lines("level=WARN", "__key", "MD5"); len(lines) != 1 {
			t.Errorf("the warnings are %q, want one", lines)
		}
	})
}
