package backlog

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"sqsgate/cmd/sqsload/sqs"
	"sqsgate/internal/testing/testpipe"
	"sqsgate/internal/testing/testsize"
)

// fake is the queues of a workload in memory. A receive takes a second of virtual time.
type fake struct {
	// store returns the body that is stored for a sent one, or "" to lose the message.
	store func(body string) string
	// stalled makes receives wait until the client gives up.
	stalled bool

	mu       sync.Mutex
	redrive  bool
	sent     int
	messages []*stored
}

type stored struct {
	queue, body, receipt string
	visibleAt            time.Time
	receives             int
}

type request struct {
	QueueName, QueueUrl, MessageBody string
	Attributes                       map[string]string
	Entries                          []struct {
		Id, MessageBody, ReceiptHandle  string
		VisibilityTimeout, DelaySeconds int
	}
}

// start serves until the end of the test.
func (f *fake) start(t *testing.T) sqs.Endpoint {
	t.Helper()
	testsize.LimitVirtualTime(t)

	listener := testpipe.Listen()
	server := &http.Server{Handler: f, ReadHeaderTimeout: time.Hour}
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { _ = server.Close() })
	endpoint, err := sqs.ParseEndpoint("http://127.0.0.1:1", false)
	if err != nil {
		t.Fatal(err)
	}
	return endpoint.Through(listener.Dial)
}

func (f *fake) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var in request
	if err := json.NewDecoder(r.Body).Decode(&in); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	action := strings.TrimPrefix(r.Header.Get("X-Amz-Target"), "AmazonSQS.")
	if action == "ReceiveMessage" && !f.wait(r.Context()) {
		return
	}
	_ = json.NewEncoder(w).Encode(f.apply(action, in))
}

func (f *fake) wait(ctx context.Context) bool {
	var ready <-chan time.Time
	if !f.stalled {
		ready = time.After(time.Second)
	}
	select {
	case <-ready:
		return true
	case <-ctx.Done():
		return false
	}
}

func (f *fake) apply(action string, in request) map[string]any {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch action {
	case "CreateQueue":
		f.redrive = in.Attributes["RedrivePolicy"] != ""
		return map[string]any{"QueueUrl": in.QueueName}
	case "GetQueueAttributes":
		return map[string]any{"Attributes": map[string]string{
			"ApproximateNumberOfMessages": strconv.Itoa(len(f.messages)), "ApproximateNumberOfMessagesNotVisible": "0",
		}}
	case "SendMessage":
		f.send(in.QueueUrl, in.MessageBody, 0)
		return map[string]any{}
	case "ReceiveMessage":
		return map[string]any{"Messages": f.receive(in.QueueUrl)}
	}
	var successful []map[string]string
	for _, e := range in.Entries {
		successful = append(successful, map[string]string{"Id": e.Id})
		held := func(m *stored) bool { return m.receipt == e.ReceiptHandle }
		switch action {
		case "SendMessageBatch":
			f.send(in.QueueUrl, e.MessageBody, time.Duration(e.DelaySeconds)*time.Second)
		case "DeleteMessageBatch":
			f.messages = slices.DeleteFunc(f.messages, held)
		case "ChangeMessageVisibilityBatch":
			f.messages[slices.IndexFunc(f.messages, held)].visibleAt = time.Now().Add(time.Duration(e.VisibilityTimeout) * time.Second)
		}
	}
	return map[string]any{"Successful": successful}
}

func (f *fake) send(queue, body string, delay time.Duration) {
	if f.store != nil {
		body = f.store(body)
	}
	if body != "" {
		f.sent++
		f.messages = append(f.messages, &stored{queue: queue, body: body, receipt: strconv.Itoa(f.sent), visibleAt: time.Now().Add(delay)})
	}
}

func (f *fake) receive(queue string) (out []map[string]string) {
	for _, m := range f.messages {
		if time.Now().Before(m.visibleAt) {
			continue
		}
		if f.redrive && m.receives > 0 {
			m.queue = QueueName + "-dlq"
		}
		if m.queue == queue && len(out) < batchSize {
			m.receives++
			m.visibleAt = time.Now().Add(stallVisibility)
			out = append(out, map[string]string{"Body": m.body, "ReceiptHandle": m.receipt})
		}
	}
	return out
}
