package consumer_test

import (
	"testing"
	"time"

	"sqsgate/internal/testcheck"
)

// Recorded messages that the topic's retention has removed are not loaded after a restart, so the
// first receive gets the next message of their group.
func TestRestartUnblocksGroupOfRemovedMessages(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.scatter(true, 200, 100)
		s.restart()
		testcheck.Must(s.t, s.control.Expire(topic))
		s.write(0, message{body: "new", group: "g0", deduplication: "new"})
		after(t, time.Hour)
		if got := bodies(s.receive(s.fifo(), time.Second)); len(got) != 1 || got[0] != "new" {
			t.Errorf("received %v, want [new]", got)
		}
	})
}

// A loaded message that the topic's retention removes stops blocking its group once a receive has
// failed to read it.
func TestRemovedMessageDoesNotBlockItsGroup(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.write(0, message{body: "old", group: "g", deduplication: "old"})
		s.want(s.fifo(), "old")
		testcheck.Must(s.t, s.control.Expire(topic))
		after(t, 2*time.Minute)
		s.wantNone(s.fifo(), time.Second)
		s.write(0, message{body: "new", group: "g", deduplication: "new"})
		if got := bodies(s.receive(s.fifo(), time.Second)); len(got) != 1 || got[0] != "new" {
			t.Errorf("received %v, want [new]", got)
		}
	})
}
