package load

import (
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"sqsgate/cmd/sqsload/sqs"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/testpipe"
	"sqsgate/internal/testing/testsize"
)

// fake is an in-memory queue that responds to each request after five milliseconds of virtual time.
// Hooks inject failures and misbehavior.
type fake struct {
	fifo       bool
	visibility time.Duration // default 30 s
	// before may handle a request itself, and reports whether it did.
	before func(w http.ResponseWriter, r *http.Request, action string) bool
	// lie changes what a receive returns; it is called with the lock held.
	lie func(f *fake, out []*stored) []*stored
	// drop selects sends that are acknowledged but not stored.
	drop func(n int) bool
	// reject selects sends that are stored but get an error response.
	reject func(n int) bool
	// throttleStatus, if set, makes that error RequestThrottled with this HTTP status.
	throttleStatus int
	// hide returns how long a send stays invisible. Later messages overtake it, even in its group.
	hide func(n int) time.Duration
	// vanish loses the messages whose lease ends.
	vanish bool
	// history, if set, records what happens to each message.
	history *testfault.Events

	mu       sync.Mutex
	messages []*stored
	deleted  []*stored
	log      []string        // bodies of all messages ever stored
	waits    []time.Duration // from the storing to each delivery
	sent     int
	renewed  int
	queues   int // number created; all share one store
}

// record adds an event to the history.
func (f *fake) record(event string, m *stored) {
	if f.history != nil {
		f.history.Notef("%s %.60q in group %q", event, m.body, m.group)
	}
}

type stored struct {
	body, group, receipt string
	until                time.Time // the lease
	at, visible          time.Time // when it was stored, and from when it is delivered
}

type entry struct {
	ID                string `json:"Id"`
	MessageBody       string
	VisibilityTimeout int
	MessageGroupId    string
	ReceiptHandle     string
}

// start serves until stop, in the bubble of the test.
func (f *fake) start(t *testing.T) (e sqs.Endpoint, stop func()) {
	t.Helper()
	testsize.LimitVirtualTime(t)

	p := testpipe.Listen()
	server := &http.Server{Handler: http.HandlerFunc(f.serve)} //nolint:gosec // no stranger reaches it
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := server.Serve(p); err != http.ErrServerClosed {
			t.Error(err)
		}
	}()
	stop = func() {
		if err := server.Close(); err != nil {
			t.Error(err)
		}
		<-ended
	}
	e, err := sqs.ParseEndpoint("http://fake", false)
	if err != nil {
		t.Fatal(err)
	}
	return e.Through(p.Dial), stop
}

func (f *fake) serve(w http.ResponseWriter, r *http.Request) {
	action := strings.TrimPrefix(r.Header.Get("X-Amz-Target"), "AmazonSQS.")
	var in struct {
		entry
		Entries             []entry
		MaxNumberOfMessages int
		WaitTimeSeconds     int
	}
	if err := json.NewDecoder(r.Body).Decode(&in); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	testcheck.Sleep(5 * time.Millisecond)
	if f.before != nil && f.before(w, r, action) {
		return
	}
	var out any = struct{}{}
	switch action {
	case "CreateQueue":
		f.mu.Lock()
		f.queues++
		f.mu.Unlock()
		out = map[string]string{"QueueUrl": "http://fake/0/q"}
	case "SendMessage":
		if n := f.send(in.entry); f.reject != nil && f.reject(n) {
			code, status := "InvalidParameterValue", http.StatusBadRequest
			if f.throttleStatus != 0 {
				code, status = throttled, f.throttleStatus
			}
			http.Error(w, `{"__type":"com.amazonaws.sqs#`+code+`"}`, status)
			return
		}
	case "ReceiveMessage":
		out = map[string]any{"Messages": f.receive(in.MaxNumberOfMessages, time.Duration(in.WaitTimeSeconds)*time.Second)}
	case "DeleteMessage":
		f.remove(in.ReceiptHandle)
	case "SendMessageBatch", "DeleteMessageBatch", "ChangeMessageVisibilityBatch":
		var done []map[string]string
		for _, e := range in.Entries {
			switch action {
			case "SendMessageBatch":
				f.send(e)
			case "DeleteMessageBatch":
				f.remove(e.ReceiptHandle)
			default:
				f.renew(e.ReceiptHandle, time.Duration(e.VisibilityTimeout)*time.Second)
			}
			done = append(done, map[string]string{"Id": e.ID})
		}
		out = map[string]any{"Successful": done}
	}
	_ = json.NewEncoder(w).Encode(out) // the client may have gone
}

func (f *fake) send(e entry) (n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.sent++
	if f.drop == nil || !f.drop(f.sent) {
		m := &stored{body: e.MessageBody, group: e.MessageGroupId, at: time.Now()}
		if f.hide != nil {
			m.visible = m.at.Add(f.hide(f.sent))
		}
		f.record("stored", m)
		f.messages = append(f.messages, m)
		f.log = append(f.log, e.MessageBody)
	}
	return f.sent
}

func (f *fake) receive(limit int, wait time.Duration) (out []map[string]string) {
	for _, m := range f.take(limit) {
		out = append(out, map[string]string{"Body": m.body, "ReceiptHandle": m.receipt})
	}
	if len(out) == 0 {
		testcheck.Sleep(wait)
	}
	return out
}

func (f *fake) take(limit int) (out []*stored) {
	f.mu.Lock()
	defer f.mu.Unlock()
	held := map[string]bool{}
	for _, m := range f.messages {
		leased := m.until.After(time.Now())
		vanished := f.vanish && !leased && m.receipt != ""
		if vanished || m.visible.After(time.Now()) {
			continue
		}
		if leased || (f.fifo && held[m.group]) || len(out) == limit {
			held[m.group] = held[m.group] || leased
			continue
		}
		out = append(out, m)
	}
	if f.lie != nil {
		out = f.lie(f, out)
	}
	for _, m := range out {
		f.record("delivered", m)
		f.waits = append(f.waits, time.Since(m.at))
		m.until = time.Now().Add(f.lease())
		m.receipt = strconv.Itoa(f.sent) + "-" + strconv.Itoa(len(m.body)) + m.body[len(bodyPrefix):min(len(m.body), 60)]
	}
	return out
}

// lease is the visibility timeout.
func (f *fake) lease() time.Duration {
	if f.visibility == 0 {
		return 30 * time.Second
	}
	return f.visibility
}

func (f *fake) renew(receipt string, timeout time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.renewed++
	for _, m := range f.messages {
		if m.receipt == receipt {
			f.record("renewed", m)
			m.until = time.Now().Add(timeout)
		}
	}
}

func (f *fake) remove(receipt string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for i, m := range f.messages {
		if m.receipt == receipt {
			f.messages = append(f.messages[:i:i], f.messages[i+1:]...)
			f.deleted = append(f.deleted, m)
			f.record("deleted", m)
			return
		}
	}
}
