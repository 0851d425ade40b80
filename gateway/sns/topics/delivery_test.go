package topics_test

import (
	"encoding/json"
	"fmt"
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
	"sqsgate/gateway/sns/topics"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/partition"
	"sqsgate/topicd"
)

func TestDeliveryFollowsTheQueuesRules(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("raw", nil)
		s.CreateQueue("raw2", nil)
		s.CreateQueue("delayed", object{"DelaySeconds": "30"})
		s.CreateQueue("dead", nil)
		topic := s.CreateSNSTopic("t", nil)
		s.SubscribeRaw(topic, "raw", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("dead"))
		s.SubscribeRaw(topic, "raw2")
		s.SubscribeRaw(topic, "delayed")
		s.PublishMessages(topic, attributed("1", 0), attributed("a", 11), attributed("2", 10), attributed("b", 12), attributed("3", 0))
		s.WantDrained("raw", "1", "2", "3")
		s.WantDrained("raw2", "1", "2", "3")
		s.WantDrained("dead", "a", "b")
		s.WantDrained("delayed")
		testcheck.Elapse(30 * time.Second)
		s.WantDrained("delayed", "1", "2", "3")
		s.WantDeliveries("t", "raw", 3, 0, 2, 0)
		s.WantDeliveries("t", "raw2", 3, 0, 0, 2)
		if reason := s.SubscriptionStatus("t", "raw2").LastRejection; !strings.Contains(reason, "allows 10 message attributes") {
			t.Errorf("the last rejection is %q", reason)
		}
	})
}

func attributed(body string, n int) codec.Message {
	m := codec.Message{Body: []byte(body)}
	for _, name := range teststack.Numbers(10, 10+n) {
		m.Attributes = append(m.Attributes, codec.Attribute{Name: "a" + name, DataType: "String", Value: []byte("v")})
	}
	return m
}

// The envelope of the publication exceeds even the limit of SQS. It is also moved by the queue's redrive policy.
func TestQueueSizeLimitDoesNotApplyToDeliveries(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("dead", object{"MaximumMessageSize": "1024"})
		s.CreateQueue("undeliverable", object{"MaximumMessageSize": "1024"})
		redrive := teststack.RedrivePolicy("dead", 1)
		url := s.CreateQueue("q", object{"MaximumMessageSize": "1024", "RedrivePolicy": redrive, "VisibilityTimeout": "1"})
		topic := s.CreateSNSTopic("t", nil)
		s.SubscribeRaw(topic, "q", "RawMessageDelivery", "false")
		s.SubscribeRaw(topic, "deleted", "RawMessageDelivery", "false", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("undeliverable"))
		const quotes = 600_000
		s.Publish(topic, strings.Repeat(`"`, quotes))
		received, _ := s.Call("ReceiveMessage", object{"QueueUrl": url, "WaitTimeSeconds": 5})["Messages"].([]any)
		if len(received) != 1 {
			t.Fatalf("the queue returned %d messages", len(received))
		}
		testcheck.Elapse(2 * time.Second)
		s.WantDrained("q")
		for _, name := range []string{"dead", "undeliverable"} {
			got := s.Drain(s.QueueURL(name))
			if len(got) != 1 || strings.Count(got[0], `\"`) != quotes {
				t.Errorf("%s received %.80q", name, got)
			}
		}
	})
}

func TestChangedFilterAppliesToTheNextPublication(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", nil)
		topic := s.CreateSNSTopic("t", nil)
		sub := s.SubscribeRaw(topic, "q", "FilterPolicyScope", "MessageBody", "FilterPolicy", `{"n":[1]}`)
		s.Publish(topic, `{"n":1}`, `{"n":2}`)
		s.WantDrained("q", `{"n":1}`)
		_, err := s.SNS().UpdateSubscription(t.Context(), "t", sub.ID, func(topics.Subscription) (teststack.Attributes, error) {
			return teststack.Attributes{"FilterPolicy": `{"n":[2]}`}, nil
		})
		testcheck.Must(t, err)
		s.Publish(topic, `{"n":1}`, `{"n":2}`)
		s.WantDrained("q", `{"n":2}`)
		s.WantDeliveries("t", "q", 2, 2, 0, 0)
		if stored := s.ReadRecords("/local/q", 0); len(stored) != 2 {
			t.Errorf("%d records were written to the queue", len(stored))
		}
	})
}

func TestDeliveryWhileTheQueueIsGone(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(_ *testing.T, s *teststack.Stack) {
		q := s.CreateQueue("q", nil)
		s.CreateQueue("dead", nil)
		topic := s.CreateSNSTopic("t", nil)
		s.SubscribeRaw(topic, "q", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("dead"))
		s.Publish(topic, "1")
		s.WantDrained("q", "1")

		s.Call("DeleteQueue", object{"QueueUrl": q})
		s.Publish(topic, "2")
		s.WantDrained("dead", "2")
		s.CreateQueue("q", nil)
		s.Publish(topic, "3")
		s.WantDrained("q", "3")

		s.DropYDBTopic("/local/q") // by another application
		s.Publish(topic, "4")
		testcheck.Elapse(15 * time.Second)
		s.WantDrained("dead", "4")
		s.Call("DeleteQueue", object{"QueueUrl": s.QueueURL("dead")})
		s.Publish(topic, "5")
		testcheck.Elapse(time.Second)
		s.WantDeliveries("t", "q", 2, 0, 2, 1)
	})
}

func TestRecordThatTheQueuesTopicRejects(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	teststack.Run(t, teststack.Options{Log: log}, func(_ *testing.T, s *teststack.Stack) {
		topic := s.CreateSNSTopic("t", nil)
		for _, name := range []string{"q", "q2", "dead"} {
			s.CreateQueue(name, nil)
		}
		s.LimitCodecs("/local/q", codec.Raw)
		s.LimitCodecs("/local/q2", codec.Raw)
		s.SubscribeRaw(topic, "q", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("dead"))
		s.SubscribeRaw(topic, "q2", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("q"))
		// Attributes that do not fit into the metadata need the envelope codec.
		large := []codec.Attribute{{Name: "a", DataType: "String", Value: []byte(strings.Repeat("x", 5000))}}
		s.PublishMessages(topic, codec.Message{Body: []byte("1")}, codec.Message{Body: []byte("2"), Attributes: large}, codec.Message{Body: []byte("3")})
		s.WantDrained("q", "1", "3")
		s.WantDrained("q2", "1", "3")
		s.WantDrained("dead", "2")
		s.WantDeliveries("t", "q", 2, 0, 1, 0)
		s.WantDeliveries("t", "q2", 2, 0, 0, 1)
	})
	if len(log.Lines("sns_topic=t queue=q2 partition=0 offset=1 outcome=dropped")) != 1 {
		t.Errorf("no warning locates the dropped message: %q", log.Lines("outcome="))
	}
}

func TestDeniedWriteIsRetried(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(_ *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", nil)
		topic := s.CreateSNSTopic("t", nil)
		s.SubscribeRaw(topic, "q")
		testcheck.Elapse(time.Second)
		restore := s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Direction == topicd.FromClient && p.Method == "StreamWrite" && p.Path == "/local/q" {
				return topicd.Fault{Status: Ydb.StatusIds_UNAUTHORIZED}
			}
			return topicd.Fault{}
		})
		s.Publish(topic, "1", "2")
		testcheck.Elapse(10 * time.Second)
		restore()
		testcheck.Elapse(5 * time.Second)
		s.WantDrained("q", "1", "2")
	})
}

func TestFullQueueDelaysNoOtherSubscription(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	registry := prometheus.NewPedanticRegistry()
	p := teststack.Options{
		Log: new(testcheck.Log), Gateway: func(o *gateway.Options) { o.Registerer = registry },
		Consumer: func(o *consumer.Options) { o.IdleAfter = time.Minute },
	}
	teststack.Run(t, p, func(t *testing.T, s *teststack.Stack) {
		const n = 5000 // more than a partition loads and moves at once
		topic := s.CreateSNSTopic("t", nil)
		for _, name := range []string{"full", "fast"} {
			s.CreateQueue(name, nil)
			s.SubscribeRaw(topic, name)
		}
		testcheck.Elapse(2 * time.Minute) // an idle queue would be closed
		release := s.Control.ThrottleWrites("/local/full", time.Minute)
		s.Publish(topic, teststack.Numbers(0, n)...)
		testcheck.Elapse(20 * time.Second)
		s.WantDeliveries("t", "fast", n, 0, 0, 0)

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
		s.WantDeliveries("t", "full", n, 0, 0, 0)
		if stored := s.ReadRecords("/local/full", 0); len(stored) != n {
			t.Errorf("the queue has %d records", len(stored))
		}
	})
}

func TestStalledSubscriptionFreesTheBodyCache(t *testing.T) {
	t.Parallel()
	registry := prometheus.NewRegistry()
	p := teststack.Options{Log: new(testcheck.Log), Consumer: func(o *consumer.Options) { o.BodyCacheBytes, o.Registerer = 64<<10, registry }}
	teststack.Run(t, p, func(t *testing.T, s *teststack.Stack) {
		s.Metrics = registry
		s.CreateQueue("full", nil)
		q, topic := s.CreateQueue("q", nil), s.CreateSNSTopic("t", nil)
		s.SubscribeRaw(topic, "full")
		defer s.Control.ThrottleWrites("/local/full", time.Minute)()
		s.Publish(topic, teststack.Numbers(0, 2048)...) // as many as a partition moves at once
		testcheck.Elapse(time.Second)
		s.Publish(topic, teststack.Numbers(0, 500)...)
		testcheck.Elapse(30 * time.Second)
		s.Call("SendMessage", object{"QueueUrl": q, "MessageBody": strings.Repeat("x", 4096)})
		if got, rereads := s.Receive(q, nil), s.Metric("sqsgate_consumer_rereads_total"); len(got) != 1 || rereads > 0 {
			t.Errorf("received %d messages with %d cache misses", len(got), rereads)
		}
	})
}

func TestFIFOSubscriptionBeginsAfterASplit(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", nil)
		topic := s.CreateSNSTopic("t.fifo", nil)
		publish := func(bodies ...string) {
			for _, body := range bodies {
				s.CallSNS("Publish", "TopicArn", teststack.TopicARNPrefix+topic.Name, "Message", body, "MessageGroupId", "g", "MessageDeduplicationId", body)
			}
		}
		publish("1")
		testcheck.Must(t, s.Control.Split(topic.Entry.Topic, 0))
		publish("2")
		testcheck.Elapse(2 * time.Minute) // the topic's own consumer lets the messages expire, but not their IDs
		s.SubscribeRaw(topic, "q")
		publish("1", "3", "2", "4")
		s.WantDrained("q", "3", "4")
		testcheck.Elapse(4 * time.Minute)
		publish("1", "4")
		s.WantDrained("q", "1")
	})
}

func TestFIFODeliveryThroughSplits(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
		s.CreateQueue("std", nil)
		topic := s.CreateSNSTopic("t.fifo", nil)
		s.SubscribeRaw(topic, "q.fifo")
		_, _, err := s.SNS().Subscribe(t.Context(), topic.Name, "std", nil)
		testcheck.Must(t, err)
		write := func(from, to int) (last partition.Result) {
			for _, n := range teststack.Numbers(from, to) {
				last = s.PublishMessages(topic, codec.Message{Body: []byte(n), GroupID: "g", DeduplicationID: n, PrivateDeduplication: true})[0]
			}
			return last
		}
		release := s.Control.HoldAcks("/local/q.fifo")
		write(0, 10)
		testcheck.Elapse(time.Second)
		testcheck.Must(t, s.Control.Split("/local/q.fifo", 0))
		testcheck.Must(t, s.Control.Split(topic.Entry.Topic, 0))
		last := write(5, 20) // the first five are duplicates, as from a stalled gateway
		testcheck.Elapse(30 * time.Second)
		release()
		testcheck.Elapse(30 * time.Second)
		s.WantDrained("q.fifo", teststack.Numbers(0, 20)...)

		bodies := s.Drain(s.QueueURL("std"))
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
	teststack.Run(t, teststack.Options{Server: func(o *topicd.Options) { o.Latency = roundTrip }}, func(t *testing.T, s *teststack.Stack) {
		topic := s.CreateSNSTopic("t", nil)
		for _, name := range teststack.Numbers(0, 10) {
			s.CreateQueue(name, nil)
			s.SubscribeRaw(topic, name)
		}
		s.Publish(topic, "first")
		s.WantDrained("9", "first")
		testcheck.Elapse(5 * time.Second)
		calls := func() int {
			return s.Control.Calls("StreamRead") + s.Control.Calls("DescribeConsumer") + s.Control.Calls("StreamWrite")
		}
		before := calls()
		s.Publish(topic, "second")
		published := time.Now()
		got := s.Receive(s.QueueURL("9"), nil)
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
		f := teststack.NewFleet(t, teststack.FleetOptions{Log: new(testcheck.Log)}, "a", "b")
		f.All[0].CreateQueue("q", nil)
		f.All[0].CreateYDBTopic("/local/events", 1)
		topic := f.All[0].CreateSNSTopic("t", teststack.Attributes{"YdbTopic": "events"})
		f.All[0].SubscribeRaw(topic, "q")
		owner, other := f.All[0], f.All[1]
		if owner.SubscriptionStatus("t", "q").Home != owner.Name {
			owner, other = other, owner
		}
		release := f.Control.HoldAcks("/local/q") // the messages are stored, but their owner never learns it
		other.Publish(topic, "1", "2")
		testcheck.Elapse(time.Second)
		owner.YDBLink.Cut()
		f.Kill(owner)
		release()
		other.Publish(topic, "3")
		testcheck.Elapse(10 * time.Minute)

		// A new partition is found without a request.
		two := int64(2)
		other.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{
			Path: "/local/events", AlterPartitioningSettings: &Ydb_Topic.AlterPartitioningSettings{SetMinActivePartitions: &two},
		})
		other.WriteRecords("/local/events", 1, "writer", codec.Record{Codec: codec.Raw, Data: []byte("4")})
		testcheck.Elapse(time.Second)
		if stored := other.ReadRecords("/local/q", 0); len(stored) != 4 {
			t.Errorf("the queue has %d records before any receive", len(stored))
		}
		other.WantDrained("q", "1", "2", "3", "4")
	})
}

func TestAdminAPIShowsSNSTopics(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", nil)
		sub := s.SubscribeRaw(s.CreateSNSTopic("000", nil), "q", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("dead"))
		for n := 1; n <= 100; n++ {
			s.CreateSNSTopic(fmt.Sprintf("%03d", n), nil)
		}
		get := func(path string, status int) (out object) {
			s.AdminGetRemote(path, status, &out)
			return out
		}
		first := get("/api/topics", http.StatusOK)
		second := get("/api/topics?page_token="+teststack.Text(first["next_page_token"]), http.StatusOK)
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
