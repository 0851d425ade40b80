package gateway_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/emptypb"

	"sqsgate/codec"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testsize"
	"sqsgate/topicd"
)

func TestConsumerIsSupplied(t *testing.T) {
	for _, on := range []bool{false, true} {
		inBubble(t, parts{catalog: func(o *catalog.Options) { o.AutoCreateConsumer = on }}, func(t *testing.T, s *stack) {
			s.makeTopic("/local/dir/orders", 2, "reader")
			s.put("/local/dir/orders", codec.Record{Codec: codec.Raw, Data: []byte("early")})
			var alters atomic.Int32
			s.control.Intercept(func(p topicd.Passing) topicd.Fault {
				if p.Method == "AlterTopic" && p.Direction == topicd.FromClient {
					alters.Add(1)
				}
				return topicd.Fault{}
			})
			if !on {
				if code := s.rejected("GetQueueUrl", object{"QueueName": "dir/orders"}); code != "AWS.SimpleQueueService.NonExistentQueue" {
					t.Errorf("a topic without the consumer: %s", code)
				}
				if n := alters.Load(); n != 0 {
					t.Errorf("the topic was altered %d times", n)
				}
				return
			}
			var wg sync.WaitGroup
			for range 8 {
				wg.Go(func() { s.call("GetQueueUrl", object{"QueueName": "dir/orders"}) })
			}
			wg.Wait()
			if n := alters.Load(); n != 1 {
				t.Errorf("the topic was altered %d times, want once", n)
			}
			if got := s.drain(s.urlOf("dir/orders")); !slices.Equal(got, []string{"early"}) {
				t.Errorf("received %q", got)
			}
			if got := s.queueNames(); !slices.Equal(got, []string{"dir/orders"}) {
				t.Errorf("queues %q", got)
			}
			if code := s.rejected("GetQueueUrl", object{"QueueName": "dir/none"}); code != "AWS.SimpleQueueService.NonExistentQueue" {
				t.Errorf("no topic at all: %s", code)
			}
			s.call("SendMessage", object{"QueueUrl": s.urlOf("dir/orders@second"), "MessageBody": "both"})
			if got := s.drain(s.urlOf("dir/orders@second")); !slices.Contains(got, "both") {
				t.Errorf("received %q with another consumer", got)
			}
		})
	}
}

// If another application replaces a queue's consumer with a shared one, the queue and its state
// are removed.
func TestConsumerBecomesShared(t *testing.T) {
	testsize.Slow(t)
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		s.makeTopic("/local/orders", 1, defaultConsumer)
		journal := s.journalOf("orders")
		s.call("SendMessage", object{"QueueUrl": s.urlOf("orders"), "MessageBody": "x"})
		s.call("ReceiveMessage", object{"QueueUrl": s.urlOf("orders")})
		if s.describe(journal) == nil {
			t.Fatal("there is no journal")
		}
		s.showShared("orders")
		s.rejected("CreateQueue", object{"QueueName": "orders"})
		testcheck.Elapse(59 * time.Minute)
		if s.describe(journal) == nil {
			t.Error("the journal is gone already")
		}
		testcheck.Elapse(5 * time.Minute)
		if s.describe(journal) != nil {
			t.Error("the journal is still there")
		}
		if got := s.queueNames(); len(got) != 0 {
			t.Errorf("queues %q", got)
		}
	})
}

// A consumer that the server reports as shared cannot serve a queue.
func TestSharedConsumerIsRejected(t *testing.T) {
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		s.showShared("orders") // before any scan sees the topic
		s.makeTopic("/local/orders", 1, defaultConsumer, "other")
		for action, params := range map[string]object{
			"GetQueueUrl":    {"QueueName": "orders"},
			"CreateQueue":    {"QueueName": "orders"},
			"SendMessage":    {"QueueUrl": s.urlOf("orders"), "MessageBody": "x"},
			"ReceiveMessage": {"QueueUrl": s.urlOf("orders")},
			"ListQueueTags":  {"QueueUrl": "http://ydb/v1/6//local/6/orders/16/ydb-sqs-consumer"}, // as sqsimport asks
		} {
			got, err := s.send(t.Context(), s.request(action, params))
			testcheck.Must(t, err)
			if code := got.header.Get("X-Amzn-Query-Error"); code != "AWS.SimpleQueueService.UnsupportedOperation;Sender" ||
				!strings.Contains(string(got.body), defaultConsumer) || !strings.Contains(string(got.body), "--consumer") {
				t.Errorf("%s: %s %s", action, code, got.body)
			}
		}
		testcheck.Elapse(2 * time.Minute) // scans for new topics
		if got := s.queueNames(); len(got) != 0 {
			t.Errorf("queues %q", got)
		}
		s.call("SendMessage", object{"QueueUrl": s.urlOf("orders@other"), "MessageBody": "x"})
		if got := s.drain(s.urlOf("orders@other")); !slices.Equal(got, []string{"x"}) {
			t.Errorf("received %q with the streaming consumer", got)
		}
	})
}

// Each consumer of a topic is a queue of its own.
func TestConsumersOfOneTopic(t *testing.T) {
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		s.makeTopic("/local/orders", 2, defaultConsumer, "b", "c")
		q, b, c := s.urlOf("orders"), s.urlOf("orders@b"), s.urlOf("orders@c")
		for i := range 6 {
			s.call("SendMessage", object{"QueueUrl": b, "MessageBody": fmt.Sprint(i)})
		}
		want := []string{"0", "1", "2", "3", "4", "5"}
		s.call("PurgeQueue", object{"QueueUrl": c})
		if got := s.drain(b); !slices.Equal(slices.Sorted(slices.Values(got)), want) {
			t.Errorf("received %q by b", got)
		}
		held := s.messages(q, object{"MaxNumberOfMessages": 1, "VisibilityTimeout": 20})
		if len(held) != 1 {
			t.Fatalf("received %v", held)
		}
		s.call("DeleteQueue", object{"QueueUrl": b})
		if got := s.drain(c); len(got) != 0 {
			t.Errorf("received %q after the purge", got)
		}
		testcheck.Elapse(30 * time.Second)
		if got := s.drain(q); !slices.Equal(slices.Sorted(slices.Values(got)), want) {
			t.Errorf("received %q by the default consumer", got)
		}
		if topic := s.describe("/local/orders"); len(topic.GetConsumers()) != 2 {
			t.Errorf("consumers %v after one was deleted", topic.GetConsumers())
		}
		if code := s.rejected("ReceiveMessage", object{"QueueUrl": b}); code != "AWS.SimpleQueueService.NonExistentQueue" {
			t.Errorf("the deleted one: %s", code)
		}
	})
}

// Dropping a topic externally deletes its queue: long polls fail, no state remains, and a
// re-created topic starts a new queue.
func TestDroppedTopic(t *testing.T) {
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		u := s.create("orders.fifo", object{"FifoQueue": "true"})
		journal := s.journalOf("orders.fifo")
		send := object{"QueueUrl": u, "MessageBody": "first", "MessageGroupId": "g", "MessageDeduplicationId": "1"}
		s.call("SendMessage", send)
		old := s.messages(u, nil)
		if len(old) != 1 {
			t.Fatalf("received %v", old)
		}
		s.call("DeleteMessage", object{"QueueUrl": u, "ReceiptHandle": old[0]["ReceiptHandle"]})
		if s.describe(journal) == nil {
			t.Fatal("there is no journal")
		}
		ended := make(chan string)
		begun := time.Now()
		go func() {
			ended <- s.rejected("ReceiveMessage", object{"QueueUrl": u, "WaitTimeSeconds": 20})
		}()
		testcheck.Elapse(time.Second)
		s.dropTopic("/local/orders.fifo")
		if code := <-ended; code != "AWS.SimpleQueueService.NonExistentQueue" || time.Since(begun) > 5*time.Second {
			t.Errorf("the long poll ended with %q after %v", code, time.Since(begun))
		}
		for action, params := range map[string]object{
			"SendMessage":    send,
			"ReceiveMessage": {"QueueUrl": u},
			"DeleteMessage":  {"QueueUrl": u, "ReceiptHandle": old[0]["ReceiptHandle"]},
			"PurgeQueue":     {"QueueUrl": u},
			"SendMessageBatch": {"QueueUrl": u, "Entries": []object{
				{"Id": "a", "MessageBody": "x", "MessageGroupId": "g", "MessageDeduplicationId": "2"},
			}},
		} {
			if code := s.rejected(action, params); code != "AWS.SimpleQueueService.NonExistentQueue" {
				t.Errorf("%s: %s", action, code)
			}
		}
		testcheck.Elapse(2 * time.Minute) // several scans
		if got := s.queueNames(); len(got) != 0 {
			t.Errorf("queues %q", got)
		}

		s.makeTopic("/local/orders.fifo", 1, defaultConsumer)
		s.call("SendMessage", send) // neither a duplicate nor deleted
		if got := s.messages(u, nil); len(got) != 1 || got[0]["Body"] != "first" {
			t.Errorf("received %v of the topic that was made again", got)
		}
		if code := s.rejected("DeleteMessage", object{"QueueUrl": u, "ReceiptHandle": old[0]["ReceiptHandle"]}); code != "ReceiptHandleIsInvalid" {
			t.Errorf("a handle of the dropped topic: %s", code)
		}
		testcheck.Elapse(65 * time.Minute)
		if s.describe(journal) != nil {
			t.Error("the journal of the dropped topic is still there")
		}
	})
}

// A topic that is dropped and immediately re-created is not mistaken for the old one, even
// if no scan ran in between.
func TestTopicRecreated(t *testing.T) {
	for _, fifo := range []string{"", ".fifo"} {
		inBubble(t, parts{}, func(t *testing.T, s *stack) {
			name := "orders" + fifo
			params := func(i int) object {
				p := object{"QueueUrl": s.urlOf(name), "MessageBody": fmt.Sprint(i)}
				if fifo != "" {
					p["MessageGroupId"], p["MessageDeduplicationId"] = "g", fmt.Sprint(i)
				}
				return p
			}
			s.makeTopic("/local/"+name, 1, defaultConsumer)
			for i := range 5 {
				s.call("SendMessage", params(i))
			}
			if got := s.drain(s.urlOf(name)); len(got) != 5 {
				t.Fatalf("received %q", got)
			}
			s.dropTopic("/local/" + name)
			s.makeTopic("/local/"+name, 1, defaultConsumer)
			testcheck.Elapse(time.Second) // until the server has ended the read session
			for i := range 5 {
				s.again("SendMessage", params(i))
			}
			if got := s.drain(s.urlOf(name)); !slices.Equal(got, []string{"0", "1", "2", "3", "4"}) {
				t.Errorf("%s: received %q of the new topic", name, got)
			}
		})
	}
}

// A queue without its consumer does not exist until the consumer is added again.
func TestRemovedConsumer(t *testing.T) {
	for _, supplied := range []bool{false, true} {
		inBubble(t, parts{catalog: func(o *catalog.Options) { o.AutoCreateConsumer = supplied }}, func(t *testing.T, s *stack) {
			s.makeTopic("/local/orders", 1, defaultConsumer)
			u := s.urlOf("orders")
			s.call("SendMessage", object{"QueueUrl": u, "MessageBody": "first"})
			if got := s.drain(u); len(got) != 1 {
				t.Fatalf("received %q", got)
			}
			s.alter(&Ydb_Topic.AlterTopicRequest{Path: "/local/orders", DropConsumers: []string{defaultConsumer}})
			testcheck.Elapse(time.Second)
			if !supplied {
				if code := s.rejected("ReceiveMessage", object{"QueueUrl": u}); code != "AWS.SimpleQueueService.NonExistentQueue" {
					t.Errorf("receive: %s", code)
				}
				testcheck.Elapse(2 * time.Minute) // several scans
				if got := s.queueNames(); len(got) != 0 {
					t.Errorf("queues %q", got)
				}
				return
			}
			// The queue is restored with its journal, so deleted messages stay deleted.
			if code := s.rejected("ReceiveMessage", object{"QueueUrl": u}); code != "AWS.SimpleQueueService.NonExistentQueue" {
				t.Errorf("receive: %s", code)
			}
			testcheck.Elapse(2 * time.Minute) // several scans
			s.call("SendMessage", object{"QueueUrl": u, "MessageBody": "second"})
			if got := s.drain(u); !slices.Equal(got, []string{"second"}) {
				t.Errorf("received %q", got)
			}
		})
	}
}

// External changes to a topic do not disturb its queue.
func TestAlteredTopic(t *testing.T) {
	// An important consumer cannot keep the availability period that the gateway has given it.
	important := &Ydb_Topic.AlterConsumer{
		Name: defaultConsumer, SetImportant: new(true),
		AvailabilityPeriodAction: &Ydb_Topic.AlterConsumer_ResetAvailabilityPeriod{ResetAvailabilityPeriod: new(emptypb.Empty)},
	}

	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		s.makeTopic("/local/orders", 1, defaultConsumer)
		u, sent := s.urlOf("orders"), 0
		for name, req := range map[string]*Ydb_Topic.AlterTopicRequest{
			"nothing": nil,
			"partitions": {AlterPartitioningSettings: &Ydb_Topic.AlterPartitioningSettings{
				SetMinActivePartitions: new(int64(3)),
			}},
			"retention":        {SetRetentionPeriod: durationpb.New(48 * time.Hour)},
			"important":        {AlterConsumers: []*Ydb_Topic.AlterConsumer{important}},
			"another consumer": {AddConsumers: []*Ydb_Topic.Consumer{{Name: "reader"}}},
			"autopartitioning": {AlterPartitioningSettings: &Ydb_Topic.AlterPartitioningSettings{
				SetMaxActivePartitions: new(int64(10)),
				AlterAutoPartitioningSettings: &Ydb_Topic.AlterAutoPartitioningSettings{
					SetStrategy: new(Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_SCALE_UP),
				},
			}},
		} {
			if req != nil {
				req.Path = "/local/orders"
				s.alter(req)
			}
			testcheck.Elapse(2 * time.Second)
			var want []string
			for range 12 {
				want = append(want, fmt.Sprintf("%04d", sent))
				s.call("SendMessage", object{"QueueUrl": u, "MessageBody": fmt.Sprintf("%04d", sent)})
				sent++
			}
			if got := s.drain(u); !slices.Equal(slices.Sorted(slices.Values(got)), want) {
				t.Errorf("after %s: received %q, want %q", name, got, want)
			}
		}
		s.put("/local/orders", codec.Record{Codec: codec.Raw, Data: []byte("last")})
		if got := s.drain(u); !slices.Equal(got, []string{"last"}) {
			t.Errorf("received %q at last", got)
		}
	})
}

// Creating and deleting another consumer's queue on the same topic does not affect senders to the
// first queue.
func TestSendsBesideADeletedQueue(t *testing.T) {
	s := newStack(t, nil)
	first := s.create("shared", nil)
	var stop atomic.Bool
	var sends sync.WaitGroup
	sends.Go(func() {
		for n := 0; n == 0 || !stop.Load(); n++ {
			got, err := s.send(t.Context(), s.request("SendMessage", object{"QueueUrl": first, "MessageBody": "x"}))
			if err != nil || got.status != http.StatusOK {
				t.Errorf("send %d: %v %d %s", n, err, got.status, got.body)
				return
			}
		}
	})
	for range 30 {
		s.call("DeleteQueue", object{"QueueUrl": s.create("shared@other", nil)})
	}
	stop.Store(true)
	sends.Wait()
}

// If a topic accepts only some codecs, a message in another codec is rejected with a sender
// error that names the codec.
func TestTopicThatTakesSomeCodecs(t *testing.T) {
	s := newStack(t, nil)
	u := s.create("some", nil)
	s.limitCodecs("/local/some", codec.Raw)
	large := object{"a": object{"DataType": "String", "StringValue": strings.Repeat("x", 5000)}}
	s.call("SendMessage", object{"QueueUrl": u, "MessageBody": "plain"})
	got, err := s.send(t.Context(), s.request("SendMessage", object{"QueueUrl": u, "MessageBody": "x", "MessageAttributes": large}))
	testcheck.Must(t, err)
	if got.status != http.StatusBadRequest || !strings.Contains(string(got.body), "10077") || !strings.Contains(string(got.body), "InvalidParameterValue") {
		t.Errorf("with large attributes: %d %s", got.status, got.body)
	}
	batch := s.call("SendMessageBatch", object{"QueueUrl": u, "Entries": []object{
		{"Id": "good", "MessageBody": "plain"}, {"Id": "bad", "MessageBody": "x", "MessageAttributes": large},
	}})
	failed, _ := batch["Failed"].([]any)
	sent, _ := batch["Successful"].([]any)
	if len(failed) != 1 || len(sent) != 1 {
		t.Fatalf("batch %v", batch)
	}
	if entry, _ := failed[0].(object); entry["Id"] != "bad" || entry["SenderFault"] != true || entry["Code"] != "InvalidParameterValue" {
		t.Errorf("entry %v", entry)
	}
	s.limitCodecs("/local/some", codec.Gzip)
	if code := s.rejected("SendMessage", object{"QueueUrl": u, "MessageBody": "plain"}); code != "InvalidParameterValue" {
		t.Errorf("where raw is not taken: %s", code)
	}
}
