package consumer_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
)

// Recorded messages that the topic's retention has removed are not loaded after a restart, so the
// first receive gets the next message of their group.
func TestRestartUnblocksGroupOfRemovedMessages(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.scatter(true, 200, 100)
		s.restart()
		testcheck.Must(s.t, s.control.Expire(topic))
		s.write(0, message{body: "new", group: "g0", deduplication: "new"})
		testcheck.Elapse(time.Hour)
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
		testcheck.Elapse(2 * time.Minute)
		s.wantNone(s.fifo(), time.Second)
		s.write(0, message{body: "new", group: "g", deduplication: "new"})
		if got := bodies(s.receive(s.fifo(), time.Second)); len(got) != 1 || got[0] != "new" {
			t.Errorf("received %v, want [new]", got)
		}
	})
}

// compact makes all later reads skip the messages whose bodies begin with "old", as YDB's compaction by key does.
func (s *stack) compact() {
	testserver.OmitMessages(s.control, topic, func(_ int64, data []byte) bool { return strings.HasPrefix(string(data), "old") })
}

// One read finishes all the messages that it skips, although the partition's start offset stays.
func TestCompactedMessagesAreFinished(t *testing.T) {
	for _, c := range []struct{ fifo, quota bool }{{false, false}, {false, true}, {true, false}, {true, true}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, s *stack) {
				s.write(0, grouped("a", "first")...)
				first := s.receiveFor(s.c.Queue(spec(c.fifo)), time.Second, time.Hour)
				old := numbered("old", 10)
				s.write(0, grouped("b", old...)...)
				s.want(s.c.Queue(spec(c.fifo)), old...)
				s.write(0, grouped("b", "latest")...)

				s.compact()
				s.restart()
				testcheck.Elapse(2 * time.Minute)

				q := s.c.Queue(spec(c.fifo))
				var got []consumer.Received
				for range 2 {
					one, err := q.Receive(t.Context(), consumer.ReceiveRequest{Max: 1, Wait: time.Second, Visibility: time.Minute})
					testcheck.Must(t, err)
					got = append(got, one...)
				}
				if !slices.Equal(bodies(got), []string{"latest"}) {
					t.Fatalf("received %v, want [latest]", bodies(got))
				}
				s.delete(q, append(first, got...)...)
				s.wantCounts(q, 0, 0, 0)
			}, func(o *consumer.Options) { o.ReadQuota = c.quota })
		})
	}
}

func TestCompactedMessageInFlightKeepsItsGroupInOrder(t *testing.T) {
	bubble(t, 1, func(_ *testing.T, s *stack) {
		q := s.fifo()
		s.write(0, grouped("a", "first")...)
		s.write(0, grouped("b", "old")...)
		got := s.want(q, "first", "old")
		s.write(0, grouped("b", "latest")...)
		testcheck.Elapse(time.Second)

		s.compact()
		s.hide(q, got["first"], 0)
		s.want(q, "first") // Its read skips the old message.
		s.wantNone(q, time.Second)

		s.delete(q, got["old"])
		s.want(q, "latest")
	})
}
