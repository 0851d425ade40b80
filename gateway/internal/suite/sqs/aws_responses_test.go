package sqs_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// The expected texts are AWS's verbatim responses, recorded in October 2026.
func TestResponsesAsRecorded(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	arn := func(name string) string { return "arn:aws:sqs:us-east-1:000000000000:" + name }
	policy := func(name string) string {
		return fmt.Sprintf(`{"deadLetterTargetArn":"%s","maxReceiveCount":"2"}`, arn(name))
	}
	q, other := s.CreateQueue("orders", nil), s.CreateQueue("other", nil)
	s.CreateQueue("dead", object{"RedriveAllowPolicy": `{"redrivePermission":"denyAll"}`})
	fifo := s.CreateQueue("orders.fifo", object{"FifoQueue": "true"})
	letters := s.CreateQueue("letters.fifo", object{"FifoQueue": "true"})
	s.Call("SetQueueAttributes", object{"QueueUrl": fifo, "Attributes": object{"RedrivePolicy": policy("letters.fifo")}})

	receive := func(queue string, visibility int) object {
		t.Helper()
		list := s.Receive(queue, object{"VisibilityTimeout": visibility, "WaitTimeSeconds": 20, "AttributeNames": []string{"All"}})
		if len(list) != 1 {
			t.Fatalf("%d messages in %s, want one", len(list), queue)
		}
		return list[0]
	}
	for _, queue := range []string{q, other} {
		s.Call("SendMessage", object{"QueueUrl": queue, "MessageBody": "m"})
	}
	older, foreign := teststack.Text(receive(q, 0)["ReceiptHandle"]), teststack.Text(receive(other, 0)["ReceiptHandle"])
	newer := teststack.Text(receive(q, 30)["ReceiptHandle"])
	for _, action := range []string{"ChangeMessageVisibilityBatch", "DeleteMessageBatch"} {
		var entries []object
		for id, handle := range map[string]string{"older": older, "newer": newer, "garbage": "garbage", "foreign": foreign} {
			entry := object{"Id": id, "ReceiptHandle": handle}
			if action != "DeleteMessageBatch" {
				entry["VisibilityTimeout"] = 30
			}
			entries = append(entries, entry)
		}
		got := fmt.Sprint(s.Call(action, object{"QueueUrl": q, "Entries": entries}))
		for _, want := range []string{
			"Id:older]", "Id:newer]",
			`map[Code:ReceiptHandleIsInvalid Id:garbage Message:The input receipt handle "garbage" is not a valid receipt handle. SenderFault:true]`,
			`map[Code:ReceiptHandleIsInvalid Id:foreign Message:The receipt handle "` + foreign + `" is not valid for this queue. SenderFault:true]`,
		} {
			if !strings.Contains(got, want) {
				t.Errorf("%s: %s lacks %s", action, got, want)
			}
		}
	}

	s.Call("SendMessage", object{"QueueUrl": fifo, "MessageBody": "m", "MessageGroupId": "g", "MessageDeduplicationId": "d"})
	times := func(queue string) (sent, first any) {
		attributes := teststack.Nested(receive(queue, 0), "Attributes")
		return attributes["SentTimestamp"], attributes["ApproximateFirstReceiveTimestamp"]
	}
	sent, first := times(fifo)
	times(fifo)
	s.Receive(fifo, object{"WaitTimeSeconds": 0}) // the third time: it moves
	if deadSent, deadFirst := times(letters); deadSent != sent || deadFirst != first {
		t.Errorf("a dead letter was sent at %v and received first at %v, want %v and %v", deadSent, deadFirst, sent, first)
	}
	task := s.Call("StartMessageMoveTask", object{"SourceArn": arn("letters.fifo")})
	s.Call("CancelMessageMoveTask", object{"TaskHandle": task["TaskHandle"]})

	invalid := func(value, parameter, reason string) string {
		return fmt.Sprintf("Value %s for parameter %s is invalid. Reason: %s", value, parameter, reason)
	}
	long := strings.Repeat("a", 257)
	for _, c := range []struct {
		action string
		params object
		want   string
	}{
		{"CancelMessageMoveTask", object{"TaskHandle": task["TaskHandle"]}, "Only active tasks can be cancelled."},
		{"StartMessageMoveTask", object{"SourceArn": arn("letters.fifo"), "MaxNumberOfMessagesPerSecond": 501}, "Value for parameter MaxNumberOfMessagesPerSecond is invalid. Reason: You must enter a number that's between 1 and 500."},
		{"SetQueueAttributes", object{"QueueUrl": fifo, "Attributes": object{"RedrivePolicy": policy("other")}}, invalid(policy("other"), "RedrivePolicy", "Dead-letter queue must be same type of queue as the source..")},
		{"SetQueueAttributes", object{"QueueUrl": q, "Attributes": object{"RedrivePolicy": policy("dead")}}, invalid("RedrivePolicy(maxReceiveCount=2, deadLetterTargetArn="+arn("dead")+")", "RedrivePolicy", "The value for the dead-letter queue's RedriveAllowPolicy attribute prevents you from completing this request.")},
		{"SendMessage", object{"QueueUrl": q, "MessageBody": "m", "MessageAttributes": object{long: object{"DataType": "String", "StringValue": "v"}}}, "Message (user) attribute name must be shorter than 256 bytes."},
		{"SendMessage", object{"QueueUrl": q, "MessageBody": "m", "MessageAttributes": object{"a": object{"DataType": "String." + long, "StringValue": "v"}}}, "Message (user) attribute type must be shorter than 256 bytes."},
		{"ReceiveMessage", object{"QueueUrl": q, "MaxNumberOfMessages": "1"}, "STRING_VALUE cannot be converted to Integer"},
	} {
		r, err := s.Do(t.Context(), s.Request(c.action, c.params))
		testcheck.Must(t, err)
		var got object
		testcheck.Must(t, json.Unmarshal(r.Body, &got))
		if r.Status != 400 || got["message"] != c.want {
			t.Errorf("%s: %d %v\nwant %s", c.action, r.Status, got, c.want)
		}
	}
}
