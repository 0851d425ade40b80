package gateway_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"time"

	"sqsgate/internal/testcheck"
)

func (s *stack) queueNames() []string {
	s.t.Helper()
	var list []string
	urls, _ := s.call("ListQueues", object{})["QueueUrls"].([]any)
	for _, u := range urls {
		_, name, _ := strings.Cut(text(u), "/000000000000/")
		list = append(list, name)
	}
	return list
}

// drain receives and deletes until nothing comes for a second, and returns the bodies.
func (s *stack) drain(queueURL string) []string {
	s.t.Helper()
	var got []string
	for {
		messages, _ := s.again("ReceiveMessage", object{
			"QueueUrl": queueURL, "MaxNumberOfMessages": 10, "WaitTimeSeconds": 1,
		})["Messages"].([]any)
		if len(messages) == 0 {
			return got
		}
		for i := range messages {
			m, _ := messages[i].(object)
			got = append(got, text(m["Body"]))
			s.call("DeleteMessage", object{"QueueUrl": queueURL, "ReceiptHandle": m["ReceiptHandle"]})
		}
	}
}

func (s *stack) urlOf(name string) string { return s.url + "/000000000000/" + name }

// again retries a call while the queue is unavailable, as SDKs do.
func (s *stack) again(action string, params object) (out object) {
	s.t.Helper()
	for range 20 {
		got, err := s.send(s.t.Context(), s.request(action, params))
		testcheck.Must(s.t, err)
		switch {
		case got.status == http.StatusOK:
			testcheck.Must(s.t, json.Unmarshal(got.body, &out))
			return out
		case got.status != http.StatusServiceUnavailable:
			s.t.Fatalf("%s: %d %s", action, got.status, got.body)
		}
		testcheck.Sleep(100 * time.Millisecond)
	}
	s.t.Fatal("the queue does not come back")
	return nil
}
