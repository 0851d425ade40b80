package gateway_test

import (
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/internal/format"
	"sqsgate/internal/testcheck"
)

// textRecord returns the record of a Topic API writer. metadata has pairs of a key and a value.
func textRecord(body string, metadata ...string) codec.Record {
	r := codec.Record{Codec: codec.Raw, Data: []byte(body)}
	for pair := range slices.Chunk(metadata, 2) {
		r.Metadata = append(r.Metadata, codec.Item{Key: pair[0], Value: []byte(pair[1])})
	}
	return r
}

// receiveAll receives with all system attributes, once the queue has loaded what is written.
func (s *stack) receiveAll(queueURL string) []object {
	s.t.Helper()
	synctest.Wait()
	return s.messages(queueURL, object{"AttributeNames": []string{"All"}})
}

func attributeOfEach(messages []object, name string) (values []string) {
	for _, m := range messages {
		values = append(values, text(member(m, "Attributes")[name]))
	}
	return values
}

// wantInOrder empties a queue, and checks that no message is delivered while the one before it is in flight.
func (s *stack) wantInOrder(queueURL string, want ...string) {
	s.t.Helper()
	for _, body := range want {
		got := s.messages(queueURL, object{"MaxNumberOfMessages": 1, "WaitTimeSeconds": 20})
		got = append(got, s.messages(queueURL, object{"WaitTimeSeconds": 20})...)
		if len(got) != 1 || got[0]["Body"] != body {
			s.t.Fatalf("received %v, want only %s", got, body)
		}
		s.call("DeleteMessage", object{"QueueUrl": queueURL, "ReceiptHandle": got[0]["ReceiptHandle"]})
	}
	s.wantVisible(queueURL, 0)
}

func (s *stack) wantDefaultGroup(queueURL, want string) {
	s.t.Helper()
	got := s.call("GetQueueAttributes", object{"QueueUrl": queueURL, "AttributeNames": []string{"YdbDefaultGroup"}})
	if value := text(member(got, "Attributes")["YdbDefaultGroup"]); value != want {
		s.t.Errorf("YdbDefaultGroup is %q, want %q", value, want)
	}
}

func fifoWithGroup(defaultGroup string) object {
	return object{"FifoQueue": "true", "YdbDefaultGroup": defaultGroup}
}

func TestSingleGroupKeepsTheOrderOfTheLog(t *testing.T) {
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		const topic = "/local/q.fifo"
		single := s.create("q.fifo", fifoWithGroup("single"))
		byProducer := s.create("q.fifo@other", object{"FifoQueue": "true"})
		s.write(topic, 0, "first", textRecord("created"))
		s.write(topic, 0, "restarted", textRecord("paid", "__key", ""))
		if got := attributeOfEach(s.receiveAll(byProducer), "MessageGroupId"); !slices.Equal(got, []string{"first", "restarted"}) {
			t.Errorf("by default the groups are %q, want the producer IDs", got)
		}

		testcheck.Must(t, s.control.Split(topic, 0))
		s.write(topic, 2, "", textRecord("shipped"))
		s.wantFound("q.fifo", "group=__single", "created", "paid", "shipped")
		s.wantInOrder(single, "created", "paid", "shipped")

		s.write(topic, 2, "keyed", textRecord("a"), textRecord("b", "__key", "own"))
		if got := attributeOfEach(s.receiveAll(single), "MessageGroupId"); !slices.Equal(got, []string{"__single", "own"}) {
			t.Errorf("the groups are %q", got)
		}
	})
}

func TestDeadLettersKeepTheSingleGroup(t *testing.T) {
	inBubble(t, parts{}, func(_ *testing.T, s *stack) {
		dead := s.create("dead.fifo", object{"FifoQueue": "true", "YdbMinActivePartitions": "4"})
		q := s.create("q.fifo", fifoWithGroup("single"))
		s.call("SetQueueAttributes", object{"QueueUrl": q, "Attributes": redriveTo("dead.fifo")})
		s.write("/local/q.fifo", 0, "first", textRecord("created"))
		s.write("/local/q.fifo", 0, "restarted", textRecord("paid"))

		for range 3 {
			s.receiveAll(q)
			testcheck.Elapse(time.Minute)
		}
		s.wantInOrder(dead, "created", "paid")
	})
}

func TestSNSTopicWithASingleGroup(t *testing.T) {
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		s.makeTopic("/local/events", 1)
		q := s.create("q.fifo", object{"FifoQueue": "true", "YdbMinActivePartitions": "4"})
		s.sns("CreateTopic", "Name", "t.fifo",
			"Attributes.entry.1.key", "FifoTopic", "Attributes.entry.1.value", "true",
			"Attributes.entry.2.key", "YdbTopic", "Attributes.entry.2.value", "events",
			"Attributes.entry.3.key", "YdbDefaultGroup", "Attributes.entry.3.value", "single")
		topic, err := s.fanOuts().Topic(t.Context(), "t.fifo")
		testcheck.Must(t, err)
		s.subscribeRaw(topic, "q.fifo")

		s.write("/local/events", 0, "first", textRecord("created"))
		s.write("/local/events", 0, "restarted", textRecord("paid"))
		s.wantInOrder(q, "created", "paid")

		change := s.snsRequest("SetTopicAttributes", "TopicArn", topicPrefix+"t.fifo", "AttributeName", "YdbDefaultGroup", "AttributeValue", "producer")
		s.wantOutcome(change, "400 InvalidParameter Invalid parameter: YdbDefaultGroup: can be set only when the topic is created.")
	})
}

func TestDefaultGroupIsFixedAtCreation(t *testing.T) {
	inBubble(t, parts{}, func(_ *testing.T, s *stack) {
		const rejected = http.StatusBadRequest
		q := s.create("q.fifo", object{"FifoQueue": "true"})
		s.wantDefaultGroup(q, "producer")
		s.call("SetQueueAttributes", object{"QueueUrl": q, "Attributes": fifoWithGroup("producer")})
		s.create("q.fifo", fifoWithGroup("producer"))

		s.wantError("SetQueueAttributes", object{"QueueUrl": q, "Attributes": fifoWithGroup("single")}, rejected, "fixed at producer")
		s.wantError("CreateQueue", object{"QueueName": "q.fifo", "Attributes": fifoWithGroup("single")}, rejected, "attribute YdbDefaultGroup")
		s.wantError("CreateQueue", object{"QueueName": "r.fifo", "Attributes": fifoWithGroup("one")}, rejected, "producer or single")
		s.wantError("CreateQueue", object{"QueueName": "r", "Attributes": object{"YdbDefaultGroup": "single"}}, rejected, "only when FifoQueue")
	})
}

func TestDefaultGroupNeedsUpgradedGateways(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newDistantFleet(t, format.Generations).all[0]
		m.create("q.fifo", object{"FifoQueue": "true"})

		for name, attributes := range map[string]object{"r.fifo": fifoWithGroup("single"), "r@c.fifo": {"FifoQueue": "true"}} {
			m.wantError("CreateQueue", object{"QueueName": name, "Attributes": attributes}, http.StatusBadRequest, "every gateway is upgraded")
		}
		if names := m.queueNames(); !slices.Equal(names, []string{"q.fifo"}) {
			t.Errorf("the queues are %q", names)
		}
	})
}

func TestEveryFIFOMessageShowsItsGroup(t *testing.T) {
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		q := s.create("q.fifo", object{"FifoQueue": "true"})
		s.write("/local/q.fifo", 0, "", textRecord("0"), textRecord("1", "__key", "\xff"), textRecord("2", "__key", "\x00"), textRecord("3", "__key", "заказ"))
		s.write("/local/q.fifo", 0, "\x01", textRecord("4"))

		got := s.receiveAll(q)
		want := []string{
			"__no_producer", "__md5_00594fd4f42ba43fc1ca0427a0576295", "__md5_93b885adfe0da089cdf634904fd59f71",
			"заказ", "__md5_55a54008ad1ba589aa210d2629c1df41",
		}
		if groups := attributeOfEach(got, "MessageGroupId"); !slices.Equal(groups, want) {
			t.Fatalf("the groups are %q, want %q", groups, want)
		}
		for i, group := range want {
			s.wantFound("q.fifo", "group="+group, text(got[i]["Body"]))
		}
	})
}

func TestMisplacedKeysAreCounted(t *testing.T) {
	log := new(testcheck.Log)
	registry := prometheus.NewRegistry()
	inBubble(t, parts{log: log, consumer: func(o *consumer.Options) { o.Registerer = registry }}, func(t *testing.T, s *stack) {
		s.metrics = registry
		for name, attributes := range map[string]object{"q.fifo": {"FifoQueue": "true"}, "q": {}} {
			attributes["YdbMinActivePartitions"] = "2"
			q := s.create(name, attributes)
			for partition := range 2 {
				right := textRecord("right", "__key", groupIn(partition, 2))
				wrong := textRecord("wrong", "__key", groupIn(1-partition, 2))
				s.write("/local/"+name, int64(partition), groupIn(1-partition, 2), right, wrong, wrong, textRecord("no key"))
			}
			if n := len(s.drain(q)); n != 8 {
				t.Errorf("%s has delivered %d of 8 messages", name, n)
			}
		}

		if n := s.counted("sqsgate_consumer_misplaced_messages_total"); n != 4 {
			t.Errorf("%d messages are counted, want the 4 of the FIFO queue", n)
		}
		if lines := log.Lines("level=WARN", "__key", "MD5"); len(lines) != 1 {
			t.Errorf("the warnings are %q, want one", lines)
		}
	})
}
