package sqs_test

import (
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func TestUndeletedMessageReturnsAfterItsVisibilityTimeout(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		url := s.CreateQueue("orders", object{"VisibilityTimeout": "60"})
		s.Call("SendMessage", object{"QueueUrl": url, "MessageBody": "paid"})

		if got := s.Receive(url, nil); len(got) != 1 {
			t.Fatalf("received %d messages, want 1", len(got))
		}
		s.WantVisible(url, 0)

		testcheck.Elapse(time.Minute)
		s.WantDrained("orders", "paid")
	})
}
