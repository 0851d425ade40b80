package sqs_test

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/codec"
	"sqsgate/gateway"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/partition"
)

var gzipped = codec.Record{Codec: codec.Gzip, Data: []byte{0x1f, 0x8b, 0}, ProducerID: ""}

func TestMessageLifecycleInJSON(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	q := s.CreateQueue("orders", nil)
	if want := s.URL + "/000000000000/orders"; q != want {
		t.Errorf("queue URL %s, want %s", q, want)
	}
	r := s.Request("SendMessage", object{"QueueUrl": q, "MessageBody": "a\r\n\"é", "MessageAttributes": object{
		"k": object{"DataType": "String", "StringValue": "x"}, "b": object{"DataType": "Binary", "BinaryValue": "AP8="},
	}})
	r.Header.Set("X-Amzn-Trace-Id", "Root=1-5759e988-bd862e3fe1be46a994272793")
	sent, err := s.Do(t.Context(), r)
	testcheck.Must(t, err)
	if sent.Status != 200 || !strings.Contains(string(sent.Body), `"MD5OfMessageBody":"`+codec.BodyMD5([]byte("a\r\n\"é"))) ||
		strings.Contains(string(sent.Body), "MD5OfMessageSystemAttributes") || strings.Contains(string(sent.Body), "SequenceNumber") {
		t.Errorf("sent: %s", sent.Body)
	}
	got := s.Receive(q, object{"MessageAttributeNames": []string{"k"}, "AttributeNames": []string{"All"}})
	if len(got) != 1 {
		t.Fatalf("received %v", got)
	}
	m := got[0]
	if m["Body"] != "a\r\n\"é" || m["MD5OfMessageAttributes"] != "a45daa70926828a2f0a1db3418e6feb4" || len(teststack.Nested(m, "MessageAttributes")) != 1 {
		t.Errorf("received %v", m)
	}
	attributes := teststack.Nested(m, "Attributes")
	if attributes["AWSTraceHeader"] != "Root=1-5759e988-bd862e3fe1be46a994272793" || attributes["ApproximateReceiveCount"] != "1" || attributes["SenderId"] != "000000000000" {
		t.Errorf("attributes %v", attributes)
	}
	if teststack.Text(m["MessageId"]) == "" || !strings.Contains(string(sent.Body), teststack.Text(m["MessageId"])) {
		t.Errorf("sent %s, received the id %v", sent.Body, m["MessageId"])
	}
	s.Call("DeleteMessage", object{"QueueUrl": q, "ReceiptHandle": m["ReceiptHandle"]})
	counts := teststack.Nested(s.Call("GetQueueAttributes", object{"QueueUrl": q, "AttributeNames": []string{"All"}}), "Attributes")
	if counts["ApproximateNumberOfMessages"] != "0" || counts["ApproximateNumberOfMessagesNotVisible"] != "0" {
		t.Errorf("after the delete %v", counts)
	}
	if code := s.ErrorCode("DeleteMessage", object{"QueueUrl": q, "ReceiptHandle": "garbage"}); code != "ReceiptHandleIsInvalid" {
		t.Errorf("a made-up handle: %s", code)
	}
	s.Call("DeleteQueue", object{"QueueUrl": q})
	if code := s.ErrorCode("SendMessage", object{"QueueUrl": q, "MessageBody": "x"}); code != "AWS.SimpleQueueService.NonExistentQueue" {
		t.Errorf("after DeleteQueue: %s", code)
	}
}

func TestMessageLifecycleInQuery(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	s.CreateQueue("orders", nil)
	const path = "/000000000000/orders"
	sent := s.CallQuery(path, url.Values{"Action": {"SendMessage"}, "MessageBody": {"a\rb\n<&>\""}})
	if sent.Status != 200 || sent.Header.Get("Content-Type") != "text/xml" || !strings.Contains(string(sent.Body), "<SendMessageResponse xmlns=") {
		t.Fatalf("sent: %d %s", sent.Status, sent.Body)
	}
	got := s.CallQuery(path, url.Values{"Action": {"ReceiveMessage"}, "WaitTimeSeconds": {"5"}, "AttributeName.1": {"SentTimestamp"}})
	if !strings.Contains(string(got.Body), "<Body>a&#xD;b\n&lt;&amp;&gt;&quot;</Body>") || !strings.Contains(string(got.Body), "<Attribute><Name>SentTimestamp</Name>") {
		t.Errorf("received: %s", got.Body)
	}
	missing := s.CallQuery("/000000000000/missing", url.Values{"Action": {"ReceiveMessage"}})
	if missing.Status != 400 || !strings.Contains(string(missing.Body), "<Code>AWS.SimpleQueueService.NonExistentQueue</Code><Message>The specified queue does not exist for this wsdl version.</Message>") {
		t.Errorf("a queue that is not there: %d %s", missing.Status, missing.Body)
	}
}

// A duplicate returns the original ID and sequence number with the digest of its
// own body, also within one batch.
func TestFIFODuplicates(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		q := s.CreateQueue("a.fifo", object{"FifoQueue": "true"})
		send := func(body, id string) object {
			return s.Call("SendMessage", object{"QueueUrl": q, "MessageBody": body, "MessageGroupId": "g", "MessageDeduplicationId": id})
		}
		first, second, repeated := send("a", "1"), send("b", "2"), send("c", "1")
		if repeated["MessageId"] != first["MessageId"] || repeated["SequenceNumber"] != first["SequenceNumber"] {
			t.Errorf("first %v, repeated %v", first, repeated)
		}
		if repeated["MD5OfMessageBody"] != codec.BodyMD5([]byte("c")) {
			t.Errorf("the digest of the duplicate is %v", repeated["MD5OfMessageBody"])
		}
		if a, b := teststack.Text(first["SequenceNumber"]), teststack.Text(second["SequenceNumber"]); len(a) != 20 || a >= b {
			t.Errorf("sequence numbers %q, %q", a, b)
		}
		entry := func(id, body, dedup string) object {
			return object{"Id": id, "MessageBody": body, "MessageGroupId": "g", "MessageDeduplicationId": dedup}
		}
		batch := s.Call("SendMessageBatch", object{"QueueUrl": q, "Entries": []object{
			entry("x", "d", "3"), entry("y", "e", "3"), entry("z", "f", "2"), entry("bad", "\x01", "4"), entry("w", "g", "4"),
		}})
		list, _ := batch["Successful"].([]any)
		failed, _ := batch["Failed"].([]any)
		if len(list) != 4 || len(failed) != 1 {
			t.Fatalf("batch %v", batch)
		}
		at := func(i int) object { o, _ := list[i].(object); return o }
		if at(0)["MessageId"] != at(1)["MessageId"] || at(2)["MessageId"] != second["MessageId"] || at(1)["MD5OfMessageBody"] != codec.BodyMD5([]byte("e")) {
			t.Errorf("batch %v", batch)
		}
		var bodies []string
		for _, m := range s.Receive(q, object{"AttributeNames": []string{"SequenceNumber", "MessageDeduplicationId"}}) {
			bodies = append(bodies, teststack.Text(m["Body"]))
			if len(bodies) == 1 && teststack.Nested(m, "Attributes")["SequenceNumber"] != first["SequenceNumber"] {
				t.Errorf("received %v, sent %v", m, first)
			}
		}
		if fmt.Sprint(bodies) != "[a b d g]" {
			t.Errorf("received %v", bodies)
		}
	})
}

// A failed send leaves no deduplication ID behind, so its retry is stored.
func TestFailedSendIsNoDuplicate(t *testing.T) {
	t.Parallel()
	p := teststack.Options{Gateway: func(o *gateway.Options) { o.RequestTimeout = 500 * time.Millisecond }}
	teststack.Run(t, p, func(t *testing.T, s *teststack.Stack) {
		q := s.CreateQueue("a.fifo", object{"FifoQueue": "true"})
		ask := object{"QueueUrl": q, "MessageBody": "x", "MessageGroupId": "g", "MessageDeduplicationId": "d"}
		s.Control.Fail("StreamWrite", 4, Ydb.StatusIds_UNAVAILABLE)
		failures := 0
		for end := time.Now().Add(20 * time.Second); ; failures++ {
			got, err := s.Do(t.Context(), s.Request("SendMessage", ask))
			testcheck.Must(t, err)
			if got.Status == http.StatusOK {
				break
			}
			if got.Status != http.StatusServiceUnavailable || time.Now().After(end) {
				t.Fatalf("after %d failures: %d %s", failures, got.Status, got.Body)
			}
			testcheck.Elapse(10 * time.Millisecond) // A send fails at once while its session waits to reconnect.
		}
		if failures == 0 {
			t.Error("no send has failed")
		}
		s.Call("SendMessage", ask)
		if got := s.Receive(q, nil); len(got) != 1 {
			t.Errorf("received %v, want the message once", got)
		}
	})
}

// The delay of a standard queue is fixed when a message is sent: raising it later
// does not hide messages already sent.
func TestDelayIsNotRetroactive(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	q := s.CreateQueue("orders", nil)
	s.Call("SendMessage", object{"QueueUrl": q, "MessageBody": "before"})
	s.Call("SetQueueAttributes", object{"QueueUrl": q, "Attributes": object{"DelaySeconds": "900"}})
	s.Call("SendMessage", object{"QueueUrl": q, "MessageBody": "after"})
	s.Call("SendMessage", object{"QueueUrl": q, "MessageBody": "own", "DelaySeconds": 0})
	var bodies []string
	for range 2 {
		for _, m := range s.Receive(q, object{"MaxNumberOfMessages": 1}) {
			bodies = append(bodies, teststack.Text(m["Body"]))
		}
	}
	if fmt.Sprint(bodies) != "[before own]" {
		t.Errorf("received %v", bodies)
	}
	counts := teststack.Nested(s.Call("GetQueueAttributes", object{"QueueUrl": q, "AttributeNames": []string{"ApproximateNumberOfMessagesDelayed"}}), "Attributes")
	if counts["ApproximateNumberOfMessagesDelayed"] != "1" {
		t.Errorf("delayed: %v", counts)
	}
}

// A message that a Topic API writer compressed is delivered as it is stored.
func TestBodyEncodingIsAlwaysReturned(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	q := s.CreateQueue("orders", nil)
	res := s.Pool.Write(t.Context(), partition.Topic{Path: "/local/orders"}, []partition.Message{{Record: gzipped}})
	testcheck.Must(t, res[0].Err)
	got := s.Receive(q, nil)
	if len(got) != 1 {
		t.Fatalf("received %v", got)
	}
	body := base64.StdEncoding.EncodeToString(gzipped.Data)
	if got[0]["Body"] != body || teststack.Nested(got[0], "Attributes")["BodyEncoding"] != "gzip" || got[0]["MD5OfBody"] != codec.BodyMD5([]byte(body)) {
		t.Errorf("received %v", got[0])
	}
}

// A client that disconnects during its long poll must not consume a message.
func TestMessageOfALostClientIsNotLost(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	q := s.CreateQueue("orders", nil)
	gone, leave := context.WithCancel(t.Context())
	defer leave()
	noticed := make(chan struct{})
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		time.AfterFunc(300*time.Millisecond, leave)
		context.AfterFunc(r.Context(), func() { close(noticed) })
		s.Handler.ServeHTTP(w, r)
	}))
	defer web.Close()
	poll := s.Request("ReceiveMessage", object{"QueueUrl": q, "WaitTimeSeconds": 20})
	poll.URL.Host = web.Listener.Addr().String()
	if _, err := s.Do(gone, poll); !errors.Is(err, context.Canceled) {
		t.Fatalf("the poll of an empty queue ended with %v", err)
	}
	<-noticed // Until net/http has seen the disconnect, a response to the client seems to succeed.
	s.Call("SendMessage", object{"QueueUrl": q, "MessageBody": "a"})
	got := s.Receive(q, object{"AttributeNames": []string{"ApproximateReceiveCount"}})
	if len(got) != 1 || got[0]["Body"] != "a" {
		t.Errorf("the second client received %v", got)
	}
}

// brokenWriter is a connection that breaks after some bytes of the response, when they are
// written or when they are flushed.
type brokenWriter struct {
	header http.Header
	left   int
	taken  []byte
	late   bool
}

func (w *brokenWriter) Header() http.Header { return w.header }

func (w *brokenWriter) WriteHeader(int) {}

func (w *brokenWriter) Write(p []byte) (int, error) {
	if w.late {
		return len(p), nil
	}
	n := min(len(p), w.left)
	w.left -= n
	w.taken = append(w.taken, p[:n]...)
	if n < len(p) {
		return n, io.ErrClosedPipe
	}
	return n, nil
}

func (w *brokenWriter) FlushError() error { return io.ErrClosedPipe }

// A response that cannot be written must not hide its messages, and must not count as a receive
// of those that the client cannot have seen.
func TestMessagesOfAnUnwrittenResponse(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		w    brokenWriter
		fifo bool
	}{
		"nothing":         {w: brokenWriter{}},
		"nothing flushed": {w: brokenWriter{late: true}},
		"a part":          {w: brokenWriter{left: 700}},
		"a part, fifo":    {w: brokenWriter{left: 700}, fifo: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
				queue, attributes := "orders", object{}
				if c.fifo {
					queue, attributes = "orders.fifo", object{"FifoQueue": "true", "ContentBasedDeduplication": "true"}
				}
				q := s.CreateQueue(queue, attributes)
				for i := range 6 {
					message := object{"QueueUrl": q, "MessageBody": fmt.Sprint(i, strings.Repeat(".", 100))}
					if c.fifo {
						message["MessageGroupId"] = "g"
					}
					s.Call("SendMessage", message)
				}
				c.w.header = http.Header{}
				s.Handler.ServeHTTP(&c.w, s.Request("ReceiveMessage", object{"QueueUrl": q, "WaitTimeSeconds": 5, "MaxNumberOfMessages": 10}))
				seen := len(regexp.MustCompile(`"ReceiptHandle":"[^"]*"`).FindAll(c.w.taken, -1))
				counts := map[string]int{}
				for got := 0; got < 6; {
					list := s.Receive(q, object{"AttributeNames": []string{"ApproximateReceiveCount"}, "MaxNumberOfMessages": 10})
					if len(list) == 0 {
						t.Fatalf("%d messages came back", got)
					}
					got += len(list)
					for _, m := range list {
						counts[fmt.Sprint(teststack.Nested(m, "Attributes")["ApproximateReceiveCount"])]++
					}
				}
				if counts["2"] != seen || counts["1"] != 6-seen || (c.w.taken != nil) != (seen > 0) {
					t.Errorf("receive counts %v, %d handles were written", counts, seen)
				}
			})
		})
	}
}

func TestConcurrentCreatesGetTheSameQueue(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	var wg sync.WaitGroup
	got := make([]teststack.Response, 32)
	for i := range got {
		wg.Go(func() {
			var err error
			if got[i], err = s.Do(t.Context(), s.Request("CreateQueue", object{"QueueName": "orders", "Attributes": object{"DelaySeconds": "1"}})); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	for _, r := range got {
		if r.Status != 200 || string(r.Body) != string(got[0].Body) {
			t.Errorf("%d %s", r.Status, r.Body)
		}
	}
	if code := s.ErrorCode("CreateQueue", object{"QueueName": "orders", "Attributes": object{"DelaySeconds": "2"}}); code != "QueueAlreadyExists" {
		t.Errorf("another delay: %s", code)
	}
}

func TestTagsAreReadAsWritten(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	q := s.CreateQueue("orders", nil)
	if got := s.Call("ListQueueTags", object{"QueueUrl": q}); len(got) != 0 {
		t.Errorf("no tags: %v", got)
	}
	s.Call("TagQueue", object{"QueueUrl": q, "Tags": object{"a": "1", "b": ""}})
	if got := teststack.Nested(s.Call("ListQueueTags", object{"QueueUrl": q}), "Tags"); len(got) != 2 || got["a"] != "1" || got["b"] != "" {
		t.Errorf("tags: %v", got)
	}
	s.Call("UntagQueue", object{"QueueUrl": q, "TagKeys": []string{"a", "none"}})
	if got := teststack.Nested(s.Call("ListQueueTags", object{"QueueUrl": q}), "Tags"); len(got) != 1 {
		t.Errorf("tags: %v", got)
	}
}

func TestListQueuesPages(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	for _, name := range []string{"b-2", "b-1", "a", "b-3"} {
		s.CreateQueue(name, nil)
	}
	var names []string
	token := ""
	for pages := 0; ; pages++ {
		ask := object{"QueueNamePrefix": "b-", "MaxResults": 2}
		if token != "" {
			ask["NextToken"] = token
		}
		got := s.Call("ListQueues", ask)
		list, _ := got["QueueUrls"].([]any)
		for _, u := range list {
			names = append(names, teststack.Text(u)[strings.LastIndexByte(teststack.Text(u), '/')+1:])
		}
		if token = teststack.Text(got["NextToken"]); token == "" || pages > 5 {
			break
		}
	}
	if fmt.Sprint(names) != "[b-1 b-2 b-3]" {
		t.Errorf("pages hold %v", names)
	}
	if got := s.Call("ListQueues", object{"QueueNamePrefix": "none"}); len(got) != 0 {
		t.Errorf("no match: %v", got)
	}
	if code := s.ErrorCode("ListQueues", object{"NextToken": "!"}); code != "InvalidParameterValue" {
		t.Errorf("a bad token: %s", code)
	}
}

func TestRedrivePolicyIsChecked(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	q := s.CreateQueue("orders", nil)
	s.CreateQueue("dlq", object{"RedriveAllowPolicy": `{"redrivePermission":"byQueue","sourceQueueArns":["arn:aws:sqs:us-east-1:000000000000:orders"]}`})
	s.CreateQueue("dlq.fifo", object{"FifoQueue": "true"})
	other := s.CreateQueue("other", nil)
	policy := func(name string) object {
		return object{"RedrivePolicy": `{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:` + name + `","maxReceiveCount":"3"}`}
	}
	s.Call("SetQueueAttributes", object{"QueueUrl": q, "Attributes": policy("dlq")})
	got := teststack.Nested(s.Call("GetQueueAttributes", object{"QueueUrl": q, "AttributeNames": []string{"RedrivePolicy"}}), "Attributes")
	if got["RedrivePolicy"] != `{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:dlq","maxReceiveCount":3}` {
		t.Errorf("stored %v", got)
	}
	for name, ask := range map[string]object{
		"unknown":       {"QueueUrl": q, "Attributes": policy("missing")},
		"FIFO":          {"QueueUrl": q, "Attributes": policy("dlq.fifo")},
		"itself":        {"QueueUrl": q, "Attributes": policy("orders")},
		"not admitted":  {"QueueUrl": other, "Attributes": policy("dlq")},
		"other account": {"QueueUrl": q, "Attributes": object{"RedrivePolicy": `{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000001:dlq","maxReceiveCount":3}`}},
	} {
		if code := s.ErrorCode("SetQueueAttributes", ask); code != "InvalidParameterValue" {
			t.Errorf("%s: %s", name, code)
		}
	}
	s.Call("SetQueueAttributes", object{"QueueUrl": q, "Attributes": object{"RedrivePolicy": ""}})
	if got := s.Call("GetQueueAttributes", object{"QueueUrl": q, "AttributeNames": []string{"RedrivePolicy"}}); len(got) != 0 {
		t.Errorf("after the removal: %v", got)
	}
}

func TestCooldowns(t *testing.T) {
	t.Parallel()
	now := time.Now()
	var mu sync.Mutex
	s := teststack.Serve(t, teststack.Options{Gateway: func(o *gateway.Options) {
		o.PurgeCooldown, o.DeleteCooldown = time.Minute, time.Minute
		o.Now = func() time.Time {
			mu.Lock()
			defer mu.Unlock()
			return now
		}
	}})
	q := s.CreateQueue("orders", nil)
	s.Call("PurgeQueue", object{"QueueUrl": q})
	if code := s.ErrorCode("PurgeQueue", object{"QueueUrl": q}); code != "AWS.SimpleQueueService.PurgeQueueInProgress" {
		t.Errorf("second purge: %s", code)
	}
	s.Call("DeleteQueue", object{"QueueUrl": q})
	if code := s.ErrorCode("CreateQueue", object{"QueueName": "orders"}); code != "AWS.SimpleQueueService.QueueDeletedRecently" {
		t.Errorf("create after delete: %s", code)
	}
	mu.Lock()
	now = now.Add(time.Minute)
	mu.Unlock()
	s.CreateQueue("orders", nil)
	s.Call("PurgeQueue", object{"QueueUrl": q})
}

// Old clients send to the native URL, and to the bare name.
func TestOtherAddresses(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	s.CreateQueue("dir/orders", nil)
	for _, address := range []string{"dir/orders", "/v1/6//local/10/dir/orders/16/ydb-sqs-consumer", "https://elsewhere/999999999999/dir/orders"} {
		s.Call("SendMessage", object{"QueueUrl": address, "MessageBody": address})
	}
	sent := s.CallQuery("/v1/6//local/10/dir/orders/16/ydb-sqs-consumer", url.Values{"Action": {"SendMessage"}, "MessageBody": {"x"}})
	if sent.Status != http.StatusOK {
		t.Errorf("by path: %d %s", sent.Status, sent.Body)
	}
	counts := teststack.Nested(s.Call("GetQueueAttributes", object{"QueueUrl": "dir/orders", "AttributeNames": []string{"All"}}), "Attributes")
	if counts["ApproximateNumberOfMessages"] != "4" || counts["QueueArn"] != "arn:aws:sqs:us-east-1:000000000000:dir/orders" {
		t.Errorf("attributes %v", counts)
	}
}

// A message of 1 MiB must pass in either protocol, also when everything in it is
// escaped.
func TestLargestMessage(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	q := s.CreateQueue("orders", nil)
	body := strings.Repeat("é", 1<<19)
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, s.URL,
		strings.NewReader(`{"QueueUrl":"orders","MessageBody":"`+strings.Repeat(`\u00e9`, 1<<19)+`"}`))
	testcheck.Must(t, err)
	r.Header.Set("X-Amz-Target", "AmazonSQS.SendMessage")
	for name, got := range map[string]func() (teststack.Response, error){
		"JSON": func() (teststack.Response, error) { return s.Do(t.Context(), r) },
		"Query": func() (teststack.Response, error) {
			return s.CallQuery("/", url.Values{"Action": {"SendMessage"}, "QueueUrl": {"orders"}, "MessageBody": {body}}), nil
		},
	} {
		if sent, err := got(); err != nil || sent.Status != http.StatusOK || !strings.Contains(string(sent.Body), codec.BodyMD5([]byte(body))) {
			t.Errorf("%s: %d %.200s %v", name, sent.Status, sent.Body, err)
		}
	}
	if code := s.ErrorCode("SendMessage", object{"QueueUrl": q, "MessageBody": body + "a"}); code != "InvalidParameterValue" {
		t.Errorf("one byte more: %s", code)
	}
	for range 2 {
		got := s.Receive(q, object{"MaxNumberOfMessages": 1})
		if len(got) != 1 || got[0]["Body"] != body {
			t.Errorf("received %d messages", len(got))
		}
	}
}

// In a batch an expired handle has a code and a text of its own.
func TestExpiredHandlesOfABatch(t *testing.T) {
	s := teststack.Serve(t, teststack.Options{})
	u := s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
	s.Call("SendMessage", object{"QueueUrl": u, "MessageBody": "x", "MessageGroupId": "g", "MessageDeduplicationId": "d"})
	got := s.Receive(u, object{"VisibilityTimeout": 0})
	if len(got) != 1 {
		t.Fatalf("received %v", got)
	}
	handle := got[0]["ReceiptHandle"]
	for action, entry := range map[string]object{
		"DeleteMessageBatch":           {"Id": "1", "ReceiptHandle": handle},
		"ChangeMessageVisibilityBatch": {"Id": "1", "ReceiptHandle": handle, "VisibilityTimeout": 5},
	} {
		failed, _ := s.Call(action, object{"QueueUrl": u, "Entries": []object{entry}})["Failed"].([]any)
		if len(failed) != 1 {
			t.Fatalf("%s: %v", action, failed)
		}
		if e, _ := failed[0].(object); e["Code"] != "ReceiptHandleIsInvalid" || e["Message"] != "The receipt handle has expired" || e["SenderFault"] != true {
			t.Errorf("%s: %v", action, e)
		}
	}
	if code := s.ErrorCode("DeleteMessage", object{"QueueUrl": u, "ReceiptHandle": handle}); code != "InvalidParameterValue" {
		t.Errorf("the single action: %s", code)
	}
}
