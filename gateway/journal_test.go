package gateway_test

import (
	"testing"
	"time"
)

// The journal of a deleted queue is removed even if the deleting process stopped before it
// could do so. The catalog record is enough.
func TestJournalOfADeletedQueueIsRemoved(t *testing.T) {
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		u := s.create("q", nil)
		journal := s.journalOf("q")
		s.call("SendMessage", object{"QueueUrl": u, "MessageBody": "x"})
		s.messages(u, nil)
		if s.describe(journal) == nil {
			t.Fatal("there is no journal")
		}
		_, err := s.catalog.Delete(t.Context(), "q") // the first thing that DeleteQueue does
		must(t, err)
		elapse(t, 5*time.Minute)
		if s.describe(journal) != nil {
			t.Error("the journal is there five minutes after the queue was deleted")
		}
	})
}
