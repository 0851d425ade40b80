package operations_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"sqsgate/gateway"
	"sqsgate/gateway/declare"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func TestDeclare(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	kept := s.CreateQueue("kept", object{"DelaySeconds": "5", "VisibilityTimeout": "7"})
	s.Call("TagQueue", object{"QueueUrl": kept, "Tags": object{"old": "1", "team": "a"}})
	s.Call("SendMessage", object{"QueueUrl": kept, "MessageBody": "still here", "DelaySeconds": 0})
	// The dead-letter queue comes after the queue that names it.
	all := []declare.Queue{
		{Name: "work.fifo", Attributes: map[string]string{
			"RedrivePolicy": `{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:dead.fifo","maxReceiveCount":"3"}`, "VisibilityTimeout": "60",
		}},
		{Name: "dead.fifo", Attributes: map[string]string{"MessageRetentionPeriod": "1209600"}},
		{Name: "kept", Attributes: map[string]string{"VisibilityTimeout": "8"}, Tags: map[string]string{"team": "b"}},
	}
	testcheck.Must(t, s.Server.Declarer().Declare(t.Context(), all))
	testcheck.Must(t, s.Server.Declarer().Declare(t.Context(), all)) // as at the next start
	work := s.QueueAttributes(s.URL + "/000000000000/work.fifo")
	if work["FifoQueue"] != "true" || work["VisibilityTimeout"] != "60" || !strings.Contains(teststack.Text(work["RedrivePolicy"]), "dead.fifo") {
		t.Errorf("work.fifo: %v", work)
	}
	now := s.QueueAttributes(kept)
	if now["VisibilityTimeout"] != "8" || now["DelaySeconds"] != "5" {
		t.Errorf("kept: %v", now)
	}
	if tags := teststack.Nested(s.Call("ListQueueTags", object{"QueueUrl": kept}), "Tags"); tags["team"] != "b" || tags["old"] != "1" {
		t.Errorf("tags of kept: %v", tags)
	}
	if got := s.Receive(kept, nil); len(got) != 1 {
		t.Errorf("messages of kept: %v", got)
	}
}

// An open queue takes memory and sessions, which a file with thousands of queues would multiply.
func TestDeclaredRedrivePolicyOpensNoQueue(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		redrive := teststack.Attributes{"RedrivePolicy": `{"deadLetterTargetArn":"` + teststack.QueueARNPrefix + `dead","maxReceiveCount":1}`}
		testcheck.Must(t, s.Server.Declarer().Declare(t.Context(), []declare.Queue{{Name: "work", Attributes: redrive}, {Name: "dead"}}))

		testcheck.Elapse(time.Second)
		if teststack.IsLoaded(s, "work") || teststack.IsLoaded(s, "dead") {
			t.Error("the declarations have opened a queue")
		}
	})
}

func TestDeclareRejects(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	s.CreateQueue("there.fifo", object{"FifoQueue": "true"})
	one := func(name string, attributes map[string]string) []declare.Queue {
		return []declare.Queue{{Name: name, Attributes: attributes}}
	}
	tests := []struct {
		name  string
		all   []declare.Queue
		queue string
		says  string
	}{
		{"a name", one("no such name", nil), "no such name", "1 to 80"},
		{"an attribute", one("q", map[string]string{"VisibilityTimout": "1"}), "q", "VisibilityTimout"},
		{"a value", one("q", map[string]string{"VisibilityTimeout": "43201"}), "q", "VisibilityTimeout"},
		{"a FIFO attribute", one("q", map[string]string{"ContentBasedDeduplication": "true"}), "q", "ContentBasedDeduplication"},
		{"a tag", []declare.Queue{{Name: "q", Tags: map[string]string{"aws:x": "1"}}}, "q", "aws:"},
		{"no dead-letter queue", one("q", map[string]string{"RedrivePolicy": `{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:none","maxReceiveCount":1}`}), "q", "RedrivePolicy"},
		{"twice", []declare.Queue{{Name: "q"}, {Name: "q"}}, "q", "twice"},
	}
	for _, tt := range tests {
		err := s.Server.Declarer().Declare(t.Context(), tt.all)
		if bad, ok := errors.AsType[*declare.QueueError](err); !ok || bad.Queue != tt.queue || !strings.Contains(err.Error(), tt.says) {
			t.Errorf("%s: %v", tt.name, err)
		}
	}
}

func TestAutoCreateQueues(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{Gateway: func(o *gateway.Options) { o.AutoCreateQueues = true }})
	s.Call("SendMessage", object{"QueueUrl": "sent", "MessageBody": "x"})
	if got := s.Receive("sent", nil); len(got) != 1 {
		t.Errorf("received %v", got)
	}
	if got := s.Receive("received", object{"WaitTimeSeconds": 0}); len(got) != 0 {
		t.Errorf("received %v", got)
	}
	if got := s.Call("GetQueueUrl", object{"QueueName": "asked.fifo"})["QueueUrl"]; got != s.URL+"/000000000000/asked.fifo" {
		t.Errorf("got %v", got)
	}
	s.Call("SendMessageBatch", object{"QueueUrl": s.URL + "/000000000000/batch", "Entries": []object{{"Id": "1", "MessageBody": "x"}}})
	if list, _ := s.Call("ListQueues", object{})["QueueUrls"].([]any); len(list) != 4 {
		t.Errorf("queues %v", list)
	}
	if fifo := s.QueueAttributes("asked.fifo")["FifoQueue"]; fifo != "true" {
		t.Errorf("FifoQueue %v", fifo)
	}
	const missing = "AWS.SimpleQueueService.NonExistentQueue"
	if code := s.ErrorCode("DeleteMessage", object{"QueueUrl": "other", "ReceiptHandle": "x"}); code != missing {
		t.Errorf("another action: %s", code)
	}
	if code := s.ErrorCode("SendMessage", object{"QueueUrl": "no.name", "MessageBody": "x"}); code != missing {
		t.Errorf("no name of a queue to create: %s", code)
	}
	off := teststack.Serve(t, teststack.Options{})
	if code := off.ErrorCode("SendMessage", object{"QueueUrl": "sent", "MessageBody": "x"}); code != missing {
		t.Errorf("by default: %s", code)
	}
}
