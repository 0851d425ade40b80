package gateway_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway"
	"sqsgate/gateway/internal/sns/topics"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testsize"
	"sqsgate/partition"
	"sqsgate/topicd"
)

// subscriptionStatus returns what the admin API says about the subscription of a queue.
func (s *stack) subscriptionStatus(topic, queue string) topics.Status {
	s.t.Helper()
	overview, err := s.fanOuts().Overview(s.t.Context(), topic)
	testcheck.Must(s.t, err)
	for _, status := range overview.List {
		if status.Queue == queue {
			return status
		}
	}
	s.t.Fatalf("%s is not subscribed to %s", queue, topic)
	return topics.Status{}
}

func (s *stack) wantOutcomes(topic, queue string, delivered, filtered, deadLettered, dropped int64) {
	s.t.Helper()
	want := map[string]int64{"delivered": delivered, "filtered": filtered, "dead_lettered": deadLettered, "dropped": dropped, "expired": 0}
	if got := s.subscriptionStatus(topic, queue); !maps.Equal(got.Outcomes, want) || *got.Lag != (topics.Lag{}) || got.Trouble != "" {
		s.t.Errorf("%s: outcomes %v, lag %v, trouble %q; want %v", queue, got.Outcomes, got.Lag, got.Trouble, want)
	}
}

func numbers(from, to int) (list []string) {
	for n := from; n < to; n++ {
		list = append(list, fmt.Sprint(n))
	}
	return list
}

func TestDeliveryFollowsTheQueuesRules(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{log: new(testcheck.Log)}, func(t *testing.T, s *stack) {
		s.create("raw", nil)
		s.create("raw2", nil)
		s.create("delayed", object{"DelaySeconds": "30"})
		s.create("dead", nil)
		topic := s.fanOut("t", nil)
		s.subscribeRaw(topic, "raw", "RedrivePolicy", deadLettersTo("dead"))
		s.subscribeRaw(topic, "raw2")
		s.subscribeRaw(topic, "delayed")
		s.writeTo(topic, attributed("1", 0), attributed("a", 11), attributed("2", 10), attributed("b", 12), attributed("3", 0))
		s.wantBodies("raw", "1", "2", "3")
		s.wantBodies("raw2", "1", "2", "3")
		s.wantBodies("dead", "a", "b")
		s.wantBodies("delayed")
		testcheck.Elapse(30 * time.Second)
		s.wantBodies("delayed", "1", "2", "3")
		s.wantOutcomes("t", "raw", 3, 0, 2, 0)
		s.wantOutcomes("t", "raw2", 3, 0, 0, 2)
		if reason := s.subscriptionStatus("t", "raw2").LastRejection; !strings.Contains(reason, "allows 10 message attributes") {
			t.Errorf("the last rejection is %q", reason)
		}
	})
}

func attributed(body string, n int) codec.Message {
	m := codec.Message{Body: []byte(body)}
	for _, name := range numbers(10, 10+n) {
		m.Attributes = append(m.Attributes, codec.Attribute{Name: "a" + name, DataType: "String", Value: []byte("v")})
	}
	return m
}

// The envelope of the publication exceeds even the limit of SQS. It is also moved by the queue's redrive policy.
func TestQueueSizeLimitDoesNotApplyToDeliveries(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	inBubble(t, parts{log: new(testcheck.Log)}, func(t *testing.T, s *stack) {
		s.create("dead", object{"MaximumMessageSize": "1024"})
		s.create("undeliverable", object{"MaximumMessageSize": "1024"})
		redrive := redrivePolicy("dead", 1)
		url := s.create("q", object{"MaximumMessageSize": "1024", "RedrivePolicy": redrive, "VisibilityTimeout": "1"})
		topic := s.fanOut("t", nil)
		s.subscribeRaw(topic, "q", "RawMessageDelivery", "false")
		s.subscribeRaw(topic, "deleted", "RawMessageDelivery", "false", "RedrivePolicy", deadLettersTo("undeliverable"))
		const quotes = 600_000
		s.writeBodies(topic, strings.Repeat(`"`, quotes))
		received, _ := s.call("ReceiveMessage", object{"QueueUrl": url, "WaitTimeSeconds": 5})["Messages"].([]any)
		if len(received) != 1 {
			t.Fatalf("the queue returned %d messages", len(received))
		}
		testcheck.Elapse(2 * time.Second)
		s.wantBodies("q")
		for _, name := range []string{"dead", "undeliverable"} {
			got := s.drain(s.urlOf(name))
			if len(got) != 1 || strings.Count(got[0], `\"`) != quotes {
				t.Errorf("%s received %.80q", name, got)
			}
		}
	})
}

func TestChangedFilterAppliesToTheNextPublication(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		s.create("q", nil)
		topic := s.fanOut("t", nil)
		sub := s.subscribeRaw(topic, "q", "FilterPolicyScope", "MessageBody", "FilterPolicy", `{"n":[1]}`)
		s.writeBodies(topic, `{"n":1}`, `{"n":2}`)
		s.wantBodies("q", `{"n":1}`)
		_, err := s.fanOuts().UpdateSubscription(t.Context(), "t", sub.ID, func(topics.Subscription) (settings, error) {
			return settings{"FilterPolicy": `{"n":[2]}`}, nil
		})
		testcheck.Must(t, err)
		s.writeBodies(topic, `{"n":1}`, `{"n":2}`)
		s.wantBodies("q", `{"n":2}`)
		s.wantOutcomes("t", "q", 2, 2, 0, 0)
		if stored := s.read("/local/q", 0); len(stored) != 2 {
			t.Errorf("%d records were written to the queue", len(stored))
		}
	})
}

func TestDeliveryWhileTheQueueIsGone(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{log: new(testcheck.Log)}, func(_ *testing.T, s *stack) {
		q := s.create("q", nil)
		s.create("dead", nil)
		topic := s.fanOut("t", nil)
		s.subscribeRaw(topic, "q", "RedrivePolicy", deadLettersTo("dead"))
		s.writeBodies(topic, "1")
		s.wantBodies("q", "1")

		s.call("DeleteQueue", object{"QueueUrl": q})
		s.writeBodies(topic, "2")
		s.wantBodies("dead", "2")
		s.create("q", nil)
		s.writeBodies(topic, "3")
		s.wantBodies("q", "3")

		s.dropTopic("/local/q") // by another application
		s.writeBodies(topic, "4")
		testcheck.Elapse(15 * time.Second)
		s.wantBodies("dead", "4")
		s.call("DeleteQueue", object{"QueueUrl": s.urlOf("dead")})
		s.writeBodies(topic, "5")
		testcheck.Elapse(time.Second)
		s.wantOutcomes("t", "q", 2, 0, 2, 1)
	})
}

func TestRecordThatTheQueuesTopicRejects(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{log: new(testcheck.Log)}, func(_ *testing.T, s *stack) {
		topic := s.fanOut("t", nil)
		for _, name := range []string{"q", "q2", "dead"} {
			s.create(name, nil)
		}
		s.limitCodecs("/local/q", codec.Raw)
		s.limitCodecs("/local/q2", codec.Raw)
		s.subscribeRaw(topic, "q", "RedrivePolicy", deadLettersTo("dead"))
		s.subscribeRaw(topic, "q2", "RedrivePolicy", deadLettersTo("q"))
		// Attributes that do not fit into the metadata need the envelope codec.
		large := []codec.Attribute{{Name: "a", DataType: "String", Value: []byte(strings.Repeat("x", 5000))}}
		s.writeTo(topic, codec.Message{Body: []byte("1")}, codec.Message{Body: []byte("2"), Attributes: large}, codec.Message{Body: []byte("3")})
		s.wantBodies("q", "1", "3")
		s.wantBodies("q2", "1", "3")
		s.wantBodies("dead", "2")
		s.wantOutcomes("t", "q", 2, 0, 1, 0)
		s.wantOutcomes("t", "q2", 2, 0, 0, 1)
	})
}

func TestDeniedWriteIsRetried(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{log: new(testcheck.Log)}, func(_ *testing.T, s *stack) {
		s.create("q", nil)
		topic := s.fanOut("t", nil)
		s.subscribeRaw(topic, "q")
		testcheck.Elapse(time.Second)
		restore := s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Direction == topicd.FromClient && p.Method == "StreamWrite" && p.Path == "/local/q" {
				return topicd.Fault{Status: Ydb.StatusIds_UNAUTHORIZED}
			}
			return topicd.Fault{}
		})
		s.writeBodies(topic, "1", "2")
		testcheck.Elapse(10 * time.Second)
		restore()
		testcheck.Elapse(5 * time.Second)
		s.wantBodies("q", "1", "2")
	})
}

func TestFullQueueDelaysNoOtherSubscription(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	registry := prometheus.NewPedanticRegistry()
	p := parts{
		log: new(testcheck.Log), gateway: func(o *gateway.Options) { o.Registerer = registry },
		consumer: func(o *consumer.Options) { o.IdleAfter = time.Minute },
	}
	inBubble(t, p, func(t *testing.T, s *stack) {
		const n = 5000 // more than a partition loads and moves at once
		topic := s.fanOut("t", nil)
		for _, name := range []string{"full", "fast"} {
			s.create(name, nil)
			s.subscribeRaw(topic, name)
		}
		testcheck.Elapse(2 * time.Minute) // an idle queue would be closed
		release := s.control.ThrottleWrites("/local/full", time.Minute)
		s.writeBodies(topic, numbers(0, n)...)
		testcheck.Elapse(20 * time.Second)
		s.wantOutcomes("t", "fast", n, 0, 0, 0)

		families, err := registry.Gather()
		testcheck.Must(t, err)
		values := map[string]float64{}
		for _, f := range families {
			for _, m := range f.GetMetric() {
				key := strings.TrimPrefix(f.GetName(), "sqsgate_subscription_")
				for _, label := range m.GetLabel() {
					key += " " + label.GetValue()
				}
				values[key] = m.GetGauge().GetValue() + m.GetCounter().GetValue()
			}
		}
		for key, want := range map[string]float64{
			"lag_messages full t": n, "lag_seconds full t": 20, "trouble full t": 1,
			"lag_messages fast t": 0, "trouble fast t": 0, "messages_total delivered fast t": n,
		} {
			if got, ok := values[key]; !ok || got < want || got >= want+1 {
				t.Errorf("%s is %v (exported: %v), want %v", key, got, ok, want)
			}
		}

		release()
		testcheck.Elapse(20 * time.Second)
		s.wantOutcomes("t", "full", n, 0, 0, 0)
		if stored := s.read("/local/full", 0); len(stored) != n {
			t.Errorf("the queue has %d records", len(stored))
		}
	})
}

func TestStalledSubscriptionFreesTheBodyCache(t *testing.T) {
	t.Parallel()
	registry := prometheus.NewRegistry()
	p := parts{log: new(testcheck.Log), consumer: func(o *consumer.Options) { o.BodyCacheBytes, o.Registerer = 64<<10, registry }}
	inBubble(t, p, func(t *testing.T, s *stack) {
		s.metrics = registry
		s.create("full", nil)
		q, topic := s.create("q", nil), s.fanOut("t", nil)
		s.subscribeRaw(topic, "full")
		defer s.control.ThrottleWrites("/local/full", time.Minute)()
		s.writeBodies(topic, numbers(0, 2048)...) // as many as a partition moves at once
		testcheck.Elapse(time.Second)
		s.writeBodies(topic, numbers(0, 500)...)
		testcheck.Elapse(30 * time.Second)
		s.call("SendMessage", object{"QueueUrl": q, "MessageBody": strings.Repeat("x", 4096)})
		if got, rereads := s.messages(q, nil), s.counted("sqsgate_consumer_rereads_total"); len(got) != 1 || rereads > 0 {
			t.Errorf("received %d messages with %d cache misses", len(got), rereads)
		}
	})
}

func TestFIFOSubscriptionBeginsAfterASplit(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		s.create("q", nil)
		topic := s.fanOut("t.fifo", nil)
		publish := func(bodies ...string) {
			for _, body := range bodies {
				s.sns("Publish", "TopicArn", topicPrefix+topic.Name, "Message", body, "MessageGroupId", "g", "MessageDeduplicationId", body)
			}
		}
		publish("1")
		testcheck.Must(t, s.control.Split(topic.Entry.Topic, 0))
		publish("2")
		testcheck.Elapse(2 * time.Minute) // the topic's own consumer lets the messages expire, but not their IDs
		s.subscribeRaw(topic, "q")
		publish("1", "3", "2", "4")
		s.wantBodies("q", "3", "4")
		testcheck.Elapse(4 * time.Minute)
		publish("1", "4")
		s.wantBodies("q", "1")
	})
}

func TestFIFODeliveryThroughSplits(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{log: new(testcheck.Log)}, func(t *testing.T, s *stack) {
		s.create("q.fifo", object{"FifoQueue": "true"})
		s.create("std", nil)
		topic := s.fanOut("t.fifo", nil)
		s.subscribeRaw(topic, "q.fifo")
		_, _, err := s.fanOuts().Subscribe(t.Context(), topic.Name, "std", nil)
		testcheck.Must(t, err)
		write := func(from, to int) (last partition.Result) {
			for _, n := range numbers(from, to) {
				last = s.writeTo(topic, codec.Message{Body: []byte(n), GroupID: "g", DeduplicationID: n, PrivateDeduplication: true})[0]
			}
			return last
		}
		release := s.control.HoldAcks("/local/q.fifo")
		write(0, 10)
		testcheck.Elapse(time.Second)
		testcheck.Must(t, s.control.Split("/local/q.fifo", 0))
		testcheck.Must(t, s.control.Split(topic.Entry.Topic, 0))
		last := write(5, 20) // the first five are duplicates, as from a stalled gateway
		testcheck.Elapse(30 * time.Second)
		release()
		testcheck.Elapse(30 * time.Second)
		s.wantBodies("q.fifo", numbers(0, 20)...)

		bodies := s.drain(s.urlOf("std"))
		if len(bodies) != 20 {
			t.Fatalf("%d messages were delivered", len(bodies))
		}
		var envelope struct{ Message, SequenceNumber string }
		testcheck.Must(t, json.Unmarshal([]byte(bodies[19]), &envelope))
		if envelope.Message != "19" || envelope.SequenceNumber != codec.UniqueSequenceNumber(last.Partition, last.Offset) {
			t.Errorf("the last message is %s", bodies[19])
		}
	})
}

// After the publication is acknowledged, a delivery takes one write, and the receive takes one journal
// append. No session is opened.
func TestDeliveryTakesTwoRoundTrips(t *testing.T) {
	t.Parallel()
	const roundTrip = 10 * time.Millisecond
	inBubble(t, parts{server: func(o *topicd.Options) { o.Latency = roundTrip }}, func(t *testing.T, s *stack) {
		topic := s.fanOut("t", nil)
		for _, name := range numbers(0, 10) {
			s.create(name, nil)
			s.subscribeRaw(topic, name)
		}
		s.writeBodies(topic, "first")
		s.wantBodies("9", "first")
		testcheck.Elapse(5 * time.Second)
		calls := func() int {
			return s.control.Calls("StreamRead") + s.control.Calls("DescribeConsumer") + s.control.Calls("StreamWrite")
		}
		before := calls()
		s.writeBodies(topic, "second")
		published := time.Now()
		got := s.messages(s.urlOf("9"), nil)
		if took := time.Since(published); len(got) != 1 || took > 2*roundTrip {
			t.Errorf("received %v after %v", got, took)
		}
		if n := calls() - before; n > 0 {
			t.Errorf("%d sessions were opened or descriptions requested", n)
		}
	})
}

func TestDeliveryResumesAtAnotherGateway(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := (&fleet{t: t, net: newNetwork(), before: func() {}, log: new(testcheck.Log)}).open([]string{"a", "b"})
		f.all[0].create("q", nil)
		f.all[0].makeTopic("/local/events", 1)
		topic := f.all[0].fanOut("t", settings{"YdbTopic": "events"})
		f.all[0].subscribeRaw(topic, "q")
		owner, other := f.all[0], f.all[1]
		if owner.subscriptionStatus("t", "q").Home != owner.name {
			owner, other = other, owner
		}
		release := f.control.HoldAcks("/local/q") // the messages are stored, but their owner never learns it
		other.writeBodies(topic, "1", "2")
		testcheck.Elapse(time.Second)
		owner.topics.cut()
		f.lose(owner)
		release()
		other.writeBodies(topic, "3")
		testcheck.Elapse(10 * time.Minute)

		// A new partition is found without a request.
		two := int64(2)
		other.alter(&Ydb_Topic.AlterTopicRequest{
			Path: "/local/events", AlterPartitioningSettings: &Ydb_Topic.AlterPartitioningSettings{SetMinActivePartitions: &two},
		})
		other.write("/local/events", 1, "writer", codec.Record{Codec: codec.Raw, Data: []byte("4")})
		testcheck.Elapse(time.Second)
		if stored := other.read("/local/q", 0); len(stored) != 4 {
			t.Errorf("the queue has %d records before any receive", len(stored))
		}
		other.wantBodies("q", "1", "2", "3", "4")
	})
}

func TestAdminAPIShowsSNSTopics(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		s.create("q", nil)
		sub := s.subscribeRaw(s.fanOut("000", nil), "q", "RedrivePolicy", deadLettersTo("dead"))
		for n := 1; n <= 100; n++ {
			s.fanOut(fmt.Sprintf("%03d", n), nil)
		}
		client := directAdmin(t, s)
		get := func(path string, status int) (out object) {
			fetch(t, client, "http://127.0.0.1"+path, status, &out)
			return out
		}
		first := get("/api/topics", http.StatusOK)
		second := get("/api/topics?page_token="+text(first["next_page_token"]), http.StatusOK)
		if got := fmt.Sprint(second); !strings.Contains(got, "arn:aws:sns:us-east-1:000000000000:100") || strings.Count(got, "arn:aws") != 1 || second["next_page_token"] != "" {
			t.Errorf("the second page is %s", got)
		}
		got := fmt.Sprint(get("/api/topics/000", http.StatusOK))
		for _, want := range []string{"000:" + sub.ID, "dead_letter_queue:dead", "lag:map[messages:0 seconds:0]", "queue_exists:true", "subscription_count:1"} {
			if !strings.Contains(got, want) {
				t.Errorf("%s is missing from %s", want, got)
			}
		}
		get("/api/topics/missing", http.StatusNotFound)
		get("/api/topics?page_token=!", http.StatusBadRequest)
	})
}
