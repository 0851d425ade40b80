package teststack

import (
	"fmt"
	"slices"
	"strings"
)

// SendParams returns the parameters of a SendMessage request with the body "m".
func SendParams(queue string) object { return object{"QueueUrl": queue, "MessageBody": "m"} }

// Send sends each body in a request of its own.
func (s *Stack) Send(url string, bodies ...string) {
	s.T.Helper()
	for _, body := range bodies {
		s.Call("SendMessage", object{"QueueUrl": url, "MessageBody": body})
	}
}

// SendGrouped sends each body in the message group that its first letter names. A body that ends in "!" also gets an
// attribute that is too large for a record's metadata.
func (s *Stack) SendGrouped(queue string, bodies ...string) {
	s.T.Helper()
	for _, body := range bodies {
		in := object{"QueueUrl": queue, "MessageBody": body, "MessageGroupId": body[:1]}
		if strings.HasSuffix(body, "!") { // These attributes need the envelope codec.
			in["MessageAttributes"] = object{"a": object{"DataType": "String", "StringValue": strings.Repeat("x", 5000)}}
		}
		s.Call("SendMessage", in)
	}
}

// SendToShard sends a message in the group that [GroupInShard] returns, and returns the result.
func (s *Stack) SendToShard(queueURL string, shard, shards int, body string) object {
	s.T.Helper()
	return s.Call("SendMessage", object{"QueueUrl": queueURL, "MessageBody": body, "MessageGroupId": GroupInShard(shard, shards)})
}

// Receive receives up to ten messages, and waits up to 5 s for the first. params adds or overrides parameters.
func (s *Stack) Receive(queueURL string, params object) []object {
	s.T.Helper()
	ask := object{"QueueUrl": queueURL, "MaxNumberOfMessages": 10, "WaitTimeSeconds": 5}
	for k, v := range params {
		ask[k] = v
	}

	list, _ := s.Call("ReceiveMessage", ask)["Messages"].([]any)
	out := make([]object, len(list))
	for i := range list {
		m, ok := list[i].(object)
		if !ok {
			s.T.Fatalf("message %v", list[i])
		}
		out[i] = m
	}
	return out
}

// MessagesOf returns the messages of a ReceiveMessage response.
func MessagesOf(response object) []object {
	all, _ := response["Messages"].([]any)
	list := make([]object, len(all))
	for i := range all {
		list[i], _ = all[i].(object)
	}
	return list
}

// Drain receives and deletes messages until a poll of a second is empty, and returns their bodies.
func (s *Stack) Drain(queueURL string) []string {
	s.T.Helper()
	poll := object{"QueueUrl": queueURL, "MaxNumberOfMessages": 10, "WaitTimeSeconds": 1}
	return s.drain(queueURL, func() []object { return MessagesOf(s.CallWithRetries("ReceiveMessage", poll)) })
}

// DrainNow is like [Stack.Drain], but uses short polls and does not retry them.
func (s *Stack) DrainNow(queueURL string) []string {
	s.T.Helper()
	return s.drain(queueURL, func() []object { return s.Receive(queueURL, object{"WaitTimeSeconds": 0}) })
}

func (s *Stack) drain(queueURL string, receive func() []object) (bodies []string) {
	s.T.Helper()
	const maxReceives = 100_000
	for range maxReceives {
		messages := receive()
		if len(messages) == 0 {
			return bodies
		}

		for _, m := range messages {
			bodies = append(bodies, Text(m["Body"]))
			s.Call("DeleteMessage", object{"QueueUrl": queueURL, "ReceiptHandle": m["ReceiptHandle"]})
		}
	}

	s.T.Fatalf("%s is not empty after %d receives", queueURL, maxReceives)
	return nil
}

// WantDrained drains the queue with the given name, and checks the bodies and their order.
func (s *Stack) WantDrained(queue string, want ...string) {
	s.T.Helper()
	if got := s.Drain(s.QueueURL(queue)); !slices.Equal(got, want) {
		s.T.Errorf("%s received %.80q, want %.80q", queue, got, want)
	}
}

// WantFirstReceive checks that the queue's only message is delivered, and that no earlier receive has counted.
func (s *Stack) WantFirstReceive(queueURL string) {
	s.T.Helper()
	got := s.Receive(queueURL, object{"AttributeNames": []string{"All"}})
	if len(got) != 1 {
		s.T.Fatalf("received %d messages, want 1", len(got))
	}
	if attributes, _ := got[0]["Attributes"].(object); attributes["ApproximateReceiveCount"] != "1" {
		s.T.Errorf("the message has the attributes %v, want a receive count of 1", attributes)
	}
}

// Numbers returns the bodies "<from>" to "<to-1>".
func Numbers(from, to int) (list []string) {
	for n := from; n < to; n++ {
		list = append(list, fmt.Sprint(n))
	}
	return list
}
