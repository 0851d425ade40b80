package gateway_test

import (
	"testing"
	"time"
)

// A queue without requests obeys a retention period that another gateway has raised: older
// messages stay expired, and younger ones are kept.
func TestRetentionRaisedElsewhere(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		u := s.create("orders", object{"MessageRetentionPeriod": "60", "VisibilityTimeout": "0"})
		s.call("SendMessage", object{"QueueUrl": u, "MessageBody": "expired"})
		elapse(t, 40*time.Second)
		s.call("SendMessage", object{"QueueUrl": u, "MessageBody": "kept"})
		s.messages(u, nil) // opens the queue
		elapse(t, 30*time.Second)
		_, err := s.catalog.SetAttributes(t.Context(), "orders", map[string]string{"MessageRetentionPeriod": "3600"})
		must(t, err)
		elapse(t, 2*time.Minute)
		if got := s.messages(u, object{"MaxNumberOfMessages": 10}); len(got) != 1 || got[0]["Body"] != "kept" {
			t.Errorf("received %v, want only the younger message", got)
		}
	})
}
