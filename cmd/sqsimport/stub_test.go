package main

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
)

type object = map[string]any

// stubQueue is a queue of a stub. Its messages are delivered once.
type stubQueue struct {
	path       string
	attributes map[string]string
	messages   []object
	// staleCounts is how many responses after a delete still count a message in flight.
	staleCounts int
	// failedDeletes is how often the delete of a receipt handle fails.
	failedDeletes map[string]int
	// set handles SetQueueAttributes, and reports whether it succeeds. If it is nil, the request has no effect.
	set func(attributes map[string]string) bool
}

// stub is a source with responses that SQS requests cannot make a gateway give. Like YDB's own SQS, it has
// neither tags nor SNS.
type stub struct {
	*server
	mu      sync.Mutex
	queues  []*stubQueue
	deleted []string
}

// stubRequest has the members of all requests that a stub reads.
type stubRequest struct {
	QueueURL, ReceiptHandle string
	Attributes              map[string]string
	Entries                 []struct{ ID, ReceiptHandle string }
}

func newStub(t *testing.T, queues ...*stubQueue) *stub {
	s := &stub{queues: queues}
	web := httptest.NewServer(s)
	t.Cleanup(web.Close)
	s.server = &server{url: web.URL}
	return s
}

func stubMessage(body string, attributes object) object {
	return object{"MessageId": "id-" + body, "ReceiptHandle": body, "Body": body, "Attributes": attributes}
}

func (s *stub) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var request stubRequest
	_ = json.NewDecoder(r.Body).Decode(&request) // SNS requests are not JSON
	response := s.respond(strings.TrimPrefix(r.Header.Get("X-Amz-Target"), "AmazonSQS."), request)
	if response == nil {
		http.Error(w, `{"__type":"InvalidAction"}`, http.StatusBadRequest)
		return
	}

	_ = json.NewEncoder(w).Encode(response) // the client reports a failure
}

func (s *stub) respond(action string, request stubRequest) object {
	s.mu.Lock()
	defer s.mu.Unlock()

	var urls []string
	var queue *stubQueue
	for _, q := range s.queues {
		urls = append(urls, s.url+q.path)
		if request.QueueURL == s.url+q.path {
			queue = q
		}
	}

	switch action {
	case "ListQueues":
		return object{"QueueUrls": urls}
	case "GetQueueAttributes":
		if queue == nil {
			return nil
		}
		if len(s.deleted) > 0 && queue.staleCounts > 0 {
			queue.staleCounts--
			return object{"Attributes": object{"ApproximateNumberOfMessagesNotVisible": "1"}}
		}
		return object{"Attributes": maps.Clone(queue.attributes)}
	case "ReceiveMessage":
		messages := queue.messages
		queue.messages = nil
		return object{"Messages": messages}
	case "DeleteMessageBatch":
		var failed []object
		for _, entry := range request.Entries {
			if !s.delete(queue, entry.ReceiptHandle) {
				failed = append(failed, object{"Id": entry.ID, "Code": "InternalError"})
			}
		}
		return object{"Failed": failed}
	case "DeleteMessage":
		if s.delete(queue, request.ReceiptHandle) {
			return object{}
		}
	case "SetQueueAttributes":
		if queue.set == nil || queue.set(request.Attributes) {
			return object{}
		}
	case "ChangeMessageVisibility":
		return object{}
	}
	return nil
}

// delete reports whether it has deleted the message. s.mu is held.
func (s *stub) delete(queue *stubQueue, handle string) bool {
	if queue.failedDeletes[handle] > 0 {
		queue.failedDeletes[handle]--
		return false
	}

	s.deleted = append(s.deleted, handle)
	return true
}

func (s *stub) deletedBodies() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.Join(s.deleted, " ")
}
