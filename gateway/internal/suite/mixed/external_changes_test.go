package mixed_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Operations"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/emptypb"

	"sqsgate/codec"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// showShared makes the server report the default consumer of a topic as a shared consumer.
func showShared(s *teststack.Stack, topic string) {
	s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
		resp, ok := p.Message.(*Ydb_Topic.DescribeTopicResponse)
		if !ok || p.Direction != topicd.FromServer {
			return topicd.Fault{}
		}
		var result Ydb_Topic.DescribeTopicResult
		if resp.GetOperation().GetResult().UnmarshalTo(&result) != nil || result.GetSelf().GetName() != topic {
			return topicd.Fault{}
		}
		for _, c := range result.GetConsumers() {
			kind := protowire.Number(9) // streaming
			if c.GetName() == teststack.DefaultConsumer {
				kind = 10
			}
			c.ProtoReflect().SetUnknown(protowire.AppendBytes(protowire.AppendTag(nil, kind, protowire.BytesType), nil))
		}
		packed, err := anypb.New(&result)
		testcheck.Must(s.T, err)
		return topicd.Fault{Response: &Ydb_Topic.DescribeTopicResponse{
			Operation: &Ydb_Operations.Operation{Ready: true, Status: Ydb.StatusIds_SUCCESS, Result: packed},
		}}
	})
}

func TestConsumerIsSupplied(t *testing.T) {
	for _, on := range []bool{false, true} {
		teststack.Run(t, teststack.Options{Catalog: func(o *catalog.Options) { o.AutoCreateConsumer = on }}, func(t *testing.T, s *teststack.Stack) {
			s.CreateYDBTopic("/local/dir/orders", 2, "reader")
			put(s, "/local/dir/orders", codec.Record{Codec: codec.Raw, Data: []byte("early")})
			var alters atomic.Int32
			s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
				if p.Method == "AlterTopic" && p.Direction == topicd.FromClient {
					alters.Add(1)
				}
				return topicd.Fault{}
			})
			if !on {
				if code := s.ErrorCode("GetQueueUrl", object{"QueueName": "dir/orders"}); code != "AWS.SimpleQueueService.NonExistentQueue" {
					t.Errorf("a topic without the consumer: %s", code)
				}
				if n := alters.Load(); n != 0 {
					t.Errorf("the topic was altered %d times", n)
				}
				return
			}
			var wg sync.WaitGroup
			for range 8 {
				wg.Go(func() { s.Call("GetQueueUrl", object{"QueueName": "dir/orders"}) })
			}
			wg.Wait()
			if n := alters.Load(); n != 1 {
				t.Errorf("the topic was altered %d times, want once", n)
			}
			if got := s.Drain(s.QueueURL("dir/orders")); !slices.Equal(got, []string{"early"}) {
				t.Errorf("received %q", got)
			}
			if got := s.QueueNames(); !slices.Equal(got, []string{"dir/orders"}) {
				t.Errorf("queues %q", got)
			}
			if code := s.ErrorCode("GetQueueUrl", object{"QueueName": "dir/none"}); code != "AWS.SimpleQueueService.NonExistentQueue" {
				t.Errorf("no topic at all: %s", code)
			}
			s.Call("SendMessage", object{"QueueUrl": s.QueueURL("dir/orders@second"), "MessageBody": "both"})
			if got := s.Drain(s.QueueURL("dir/orders@second")); !slices.Contains(got, "both") {
				t.Errorf("received %q with another consumer", got)
			}
		})
	}
}

// If another application replaces a queue's consumer with a shared one, the queue and its state
// are removed.
func TestConsumerBecomesShared(t *testing.T) {
	testsize.Slow(t)
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.CreateYDBTopic("/local/orders", 1, teststack.DefaultConsumer)
		journal := s.JournalPath("orders")
		s.Call("SendMessage", object{"QueueUrl": s.QueueURL("orders"), "MessageBody": "x"})
		s.Call("ReceiveMessage", object{"QueueUrl": s.QueueURL("orders")})
		if s.DescribeYDBTopic(journal) == nil {
			t.Fatal("there is no journal")
		}
		showShared(s, "orders")
		s.ErrorCode("CreateQueue", object{"QueueName": "orders"})
		testcheck.Elapse(59 * time.Minute)
		if s.DescribeYDBTopic(journal) == nil {
			t.Error("the journal is gone already")
		}
		testcheck.Elapse(5 * time.Minute)
		if s.DescribeYDBTopic(journal) != nil {
			t.Error("the journal is still there")
		}
		if got := s.QueueNames(); len(got) != 0 {
			t.Errorf("queues %q", got)
		}
	})
}

// A consumer that the server reports as shared cannot serve a queue.
func TestSharedConsumerIsRejected(t *testing.T) {
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		showShared(s, "orders") // before any scan sees the topic
		s.CreateYDBTopic("/local/orders", 1, teststack.DefaultConsumer, "other")
		for action, params := range map[string]object{
			"GetQueueUrl":    {"QueueName": "orders"},
			"CreateQueue":    {"QueueName": "orders"},
			"SendMessage":    {"QueueUrl": s.QueueURL("orders"), "MessageBody": "x"},
			"ReceiveMessage": {"QueueUrl": s.QueueURL("orders")},
			"ListQueueTags":  {"QueueUrl": "http://ydb/v1/6//local/6/orders/16/ydb-sqs-consumer"}, // as sqsimport asks
		} {
			got, err := s.Do(t.Context(), s.Request(action, params))
			testcheck.Must(t, err)
			if code := got.Header.Get("X-Amzn-Query-Error"); code != "AWS.SimpleQueueService.UnsupportedOperation;Sender" ||
				!strings.Contains(string(got.Body), teststack.DefaultConsumer) || !strings.Contains(string(got.Body), "--consumer") {
				t.Errorf("%s: %s %s", action, code, got.Body)
			}
			if got.Status != http.StatusBadRequest || !strings.Contains(string(got.Body), "com.amazonaws.sqs#UnsupportedOperation") {
				t.Errorf("%s: status %d, %s", action, got.Status, got.Body)
			}
		}
		testcheck.Elapse(2 * time.Minute) // scans for new topics
		if got := s.QueueNames(); len(got) != 0 {
			t.Errorf("queues %q", got)
		}
		s.Call("SendMessage", object{"QueueUrl": s.CreateQueue("orders@other", nil), "MessageBody": "x"})
		if got := s.Drain(s.QueueURL("orders@other")); !slices.Equal(got, []string{"x"}) {
			t.Errorf("received %q with the streaming consumer", got)
		}
	})
}

// Each consumer of a topic is a queue of its own.
func TestConsumersOfOneTopic(t *testing.T) {
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.CreateYDBTopic("/local/orders", 2, teststack.DefaultConsumer, "b", "c")
		q, b, c := s.QueueURL("orders"), s.CreateQueue("orders@b", nil), s.CreateQueue("orders@c", nil)
		for i := range 6 {
			s.Call("SendMessage", object{"QueueUrl": b, "MessageBody": fmt.Sprint(i)})
		}
		want := []string{"0", "1", "2", "3", "4", "5"}
		s.Call("PurgeQueue", object{"QueueUrl": c})
		if got := s.Drain(b); !slices.Equal(slices.Sorted(slices.Values(got)), want) {
			t.Errorf("received %q by b", got)
		}
		held := s.Receive(q, object{"MaxNumberOfMessages": 1, "VisibilityTimeout": 20})
		if len(held) != 1 {
			t.Fatalf("received %v", held)
		}
		s.Call("DeleteQueue", object{"QueueUrl": b})
		if got := s.Drain(c); len(got) != 0 {
			t.Errorf("received %q after the purge", got)
		}
		testcheck.Elapse(30 * time.Second)
		if got := s.Drain(q); !slices.Equal(slices.Sorted(slices.Values(got)), want) {
			t.Errorf("received %q by the default consumer", got)
		}
		s.WantConsumers("/local/orders", "b", "c", teststack.DefaultConsumer) // No gateway has added b.
		if code := s.ErrorCode("ReceiveMessage", object{"QueueUrl": b}); code != "AWS.SimpleQueueService.NonExistentQueue" {
			t.Errorf("the deleted one: %s", code)
		}
	})
}

// Dropping a topic externally deletes its queue: long polls fail, no state remains, and a
// re-created topic starts a new queue.
func TestDroppedTopic(t *testing.T) {
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		u := s.CreateQueue("orders.fifo", object{"FifoQueue": "true"})
		journal := s.JournalPath("orders.fifo")
		send := object{"QueueUrl": u, "MessageBody": "first", "MessageGroupId": "g", "MessageDeduplicationId": "1"}
		s.Call("SendMessage", send)
		old := s.Receive(u, nil)
		if len(old) != 1 {
			t.Fatalf("received %v", old)
		}
		s.Call("DeleteMessage", object{"QueueUrl": u, "ReceiptHandle": old[0]["ReceiptHandle"]})
		if s.DescribeYDBTopic(journal) == nil {
			t.Fatal("there is no journal")
		}
		ended := make(chan string)
		begun := time.Now()
		go func() {
			ended <- s.ErrorCode("ReceiveMessage", object{"QueueUrl": u, "WaitTimeSeconds": 20})
		}()
		testcheck.Elapse(time.Second)
		s.DropYDBTopic("/local/orders.fifo")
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
			if code := s.ErrorCode(action, params); code != "AWS.SimpleQueueService.NonExistentQueue" {
				t.Errorf("%s: %s", action, code)
			}
		}
		testcheck.Elapse(2 * time.Minute) // several scans
		if got := s.QueueNames(); len(got) != 0 {
			t.Errorf("queues %q", got)
		}

		s.CreateYDBTopic("/local/orders.fifo", 1, teststack.DefaultConsumer)
		s.Call("SendMessage", send) // neither a duplicate nor deleted
		if got := s.Receive(u, nil); len(got) != 1 || got[0]["Body"] != "first" {
			t.Errorf("received %v of the topic that was made again", got)
		}
		if code := s.ErrorCode("DeleteMessage", object{"QueueUrl": u, "ReceiptHandle": old[0]["ReceiptHandle"]}); code != "ReceiptHandleIsInvalid" {
			t.Errorf("a handle of the dropped topic: %s", code)
		}
		testcheck.Elapse(65 * time.Minute)
		if s.DescribeYDBTopic(journal) != nil {
			t.Error("the journal of the dropped topic is still there")
		}
	})
}

// A topic that is dropped and immediately re-created is not mistaken for the old one, even
// if no scan ran in between.
func TestTopicRecreated(t *testing.T) {
	for _, fifo := range []string{"", ".fifo"} {
		teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
			name := "orders" + fifo
			params := func(i int) object {
				p := object{"QueueUrl": s.QueueURL(name), "MessageBody": fmt.Sprint(i)}
				if fifo != "" {
					p["MessageGroupId"], p["MessageDeduplicationId"] = "g", fmt.Sprint(i)
				}
				return p
			}
			s.CreateYDBTopic("/local/"+name, 1, teststack.DefaultConsumer)
			for i := range 5 {
				s.Call("SendMessage", params(i))
			}
			if got := s.Drain(s.QueueURL(name)); len(got) != 5 {
				t.Fatalf("received %q", got)
			}
			s.DropYDBTopic("/local/" + name)
			s.CreateYDBTopic("/local/"+name, 1, teststack.DefaultConsumer)
			testcheck.Elapse(time.Second) // until the server has ended the read session
			for i := range 5 {
				s.CallWithRetries("SendMessage", params(i))
			}
			if got := s.Drain(s.QueueURL(name)); !slices.Equal(got, []string{"0", "1", "2", "3", "4"}) {
				t.Errorf("%s: received %q of the new topic", name, got)
			}
		})
	}
}

// A queue without its consumer does not exist until the consumer is added again.
func TestRemovedConsumer(t *testing.T) {
	for _, supplied := range []bool{false, true} {
		teststack.Run(t, teststack.Options{Catalog: func(o *catalog.Options) { o.AutoCreateConsumer = supplied }}, func(t *testing.T, s *teststack.Stack) {
			s.CreateYDBTopic("/local/orders", 1, teststack.DefaultConsumer)
			u := s.QueueURL("orders")
			s.Call("SendMessage", object{"QueueUrl": u, "MessageBody": "first"})
			if got := s.Drain(u); len(got) != 1 {
				t.Fatalf("received %q", got)
			}
			s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/orders", DropConsumers: []string{teststack.DefaultConsumer}})
			testcheck.Elapse(time.Second)
			if !supplied {
				if code := s.ErrorCode("ReceiveMessage", object{"QueueUrl": u}); code != "AWS.SimpleQueueService.NonExistentQueue" {
					t.Errorf("receive: %s", code)
				}
				testcheck.Elapse(2 * time.Minute) // several scans
				if got := s.QueueNames(); len(got) != 0 {
					t.Errorf("queues %q", got)
				}
				return
			}
			// The queue is restored with its journal, so deleted messages stay deleted.
			if code := s.ErrorCode("ReceiveMessage", object{"QueueUrl": u}); code != "AWS.SimpleQueueService.NonExistentQueue" {
				t.Errorf("receive: %s", code)
			}
			testcheck.Elapse(2 * time.Minute) // several scans
			s.Call("SendMessage", object{"QueueUrl": u, "MessageBody": "second"})
			if got := s.Drain(u); !slices.Equal(got, []string{"second"}) {
				t.Errorf("received %q", got)
			}
		})
	}
}

// External changes to a topic do not disturb its queue.
func TestAlteredTopic(t *testing.T) {
	// An important consumer cannot keep the availability period that the gateway has given it.
	important := &Ydb_Topic.AlterConsumer{
		Name: teststack.DefaultConsumer, SetImportant: new(true),
		AvailabilityPeriodAction: &Ydb_Topic.AlterConsumer_ResetAvailabilityPeriod{ResetAvailabilityPeriod: new(emptypb.Empty)},
	}

	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.CreateYDBTopic("/local/orders", 1, teststack.DefaultConsumer)
		u, sent := s.QueueURL("orders"), 0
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
				s.AlterYDBTopic(req)
			}
			testcheck.Elapse(2 * time.Second)
			var want []string
			for range 12 {
				want = append(want, fmt.Sprintf("%04d", sent))
				s.Call("SendMessage", object{"QueueUrl": u, "MessageBody": fmt.Sprintf("%04d", sent)})
				sent++
			}
			if got := s.Drain(u); !slices.Equal(slices.Sorted(slices.Values(got)), want) {
				t.Errorf("after %s: received %q, want %q", name, got, want)
			}
		}
		put(s, "/local/orders", codec.Record{Codec: codec.Raw, Data: []byte("last")})
		if got := s.Drain(u); !slices.Equal(got, []string{"last"}) {
			t.Errorf("received %q at last", got)
		}
	})
}

// Creating and deleting another consumer's queue on the same topic does not affect senders to the
// first queue.
func TestSendsBesideADeletedQueue(t *testing.T) {
	s := teststack.Serve(t, teststack.Options{})
	first := s.CreateQueue("shared", nil)
	var stop atomic.Bool
	var sends sync.WaitGroup
	sends.Go(func() {
		for n := 0; n == 0 || !stop.Load(); n++ {
			got, err := s.Do(t.Context(), s.Request("SendMessage", object{"QueueUrl": first, "MessageBody": "x"}))
			if err != nil || got.Status != http.StatusOK {
				t.Errorf("send %d: %v %d %s", n, err, got.Status, got.Body)
				return
			}
		}
	})
	for range 30 {
		s.Call("DeleteQueue", object{"QueueUrl": s.CreateQueue("shared@other", nil)})
	}
	stop.Store(true)
	sends.Wait()
}

// If a topic accepts only some codecs, a message in another codec is rejected with a sender
// error that names the codec.
func TestTopicThatTakesSomeCodecs(t *testing.T) {
	s := teststack.Serve(t, teststack.Options{})
	u := s.CreateQueue("some", nil)
	s.LimitCodecs("/local/some", codec.Raw)
	large := object{"a": object{"DataType": "String", "StringValue": strings.Repeat("x", 5000)}}
	s.Call("SendMessage", object{"QueueUrl": u, "MessageBody": "plain"})
	got, err := s.Do(t.Context(), s.Request("SendMessage", object{"QueueUrl": u, "MessageBody": "x", "MessageAttributes": large}))
	testcheck.Must(t, err)
	if got.Status != http.StatusBadRequest || !strings.Contains(string(got.Body), "10077") || !strings.Contains(string(got.Body), "InvalidParameterValue") {
		t.Errorf("with large attributes: %d %s", got.Status, got.Body)
	}
	batch := s.Call("SendMessageBatch", object{"QueueUrl": u, "Entries": []object{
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
	s.LimitCodecs("/local/some", codec.Gzip)
	if code := s.ErrorCode("SendMessage", object{"QueueUrl": u, "MessageBody": "plain"}); code != "InvalidParameterValue" {
		t.Errorf("where raw is not taken: %s", code)
	}
}
