package consumer

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/consumer/internal/fairness"
	"sqsgate/consumer/internal/rotation"
	"sqsgate/internal/testing/testcheck"
)

// askedPartitions returns which of 100 partitions a receive asks. None delivers a message, although
// those in ready have reported some.
func askedPartitions(t *testing.T, r ReceiveRequest, ready ...int64) (asked []int64) {
	synctest.Test(t, func(t *testing.T) {
		var owners []*owner
		for id := range int64(100) {
			o := &owner{partition: id, mailbox: newMailbox()}
			o.draft.hasReady = slices.Contains(ready, id)
			o.publish()
			owners = append(owners, o)

			go func() {
				select {
				case <-o.mailbox.wake:
					asked = append(asked, id)
					rejectAll(o.mailbox.take(nil), nil)
				case <-t.Context().Done():
				}
			}()
		}

		q := &Queue{opts: &Options{MaxResponseBytes: 1 << 20}, spec: new(Spec), planners: new(planners)}
		q.turns.ContinueAfter(99)
		_, err := q.ask(t.Context(), owners, r, nil)
		testcheck.Must(t, err)
	})
	return asked
}

func TestLongPollSkipsEmptyPartitions(t *testing.T) {
	long := ReceiveRequest{Max: 10, Wait: time.Second}
	if got := askedPartitions(t, long); !slices.Equal(got, []int64{0}) {
		t.Errorf("a long poll of an empty queue asked %v, want only the first partition", got)
	}
	if got := askedPartitions(t, long, 7, 50); !slices.Equal(got, []int64{7, 50}) {
		t.Errorf("a long poll asked %v, want only the partitions with messages", got)
	}

	// A short poll has no second chance, so it does not rely on the published status.
	if got := askedPartitions(t, ReceiveRequest{Max: 10}); len(got) != 100 {
		t.Errorf("a short poll asked %d of 100 partitions", len(got))
	}
}

// Each request selects one message. A second request to partition 0 must not come after that message's visibility timeout.
func TestSlowReceiveAsksNoPartitionAgain(t *testing.T) {
	steps := []rotation.Step{{Index: 0, Scope: fairness.WhileOrdinary}, {Index: 1}, {Index: 0, Again: true}}

	for delay, want := range map[time.Duration]int{400 * time.Millisecond: 3, 500 * time.Millisecond: 2} {
		synctest.Test(t, func(t *testing.T) {
			q, owners := queueOfMailboxes()
			q.opts = &Options{MaxResponseBytes: 1 << 20}
			for _, o := range owners {
				o.draft.hasReady = true
				o.publish()
				go selectOneAfter(t, o, delay)
			}

			calls, err := q.askInOrder(t.Context(), owners, steps, ReceiveRequest{Max: 10, Visibility: time.Second}, nil)
			if err != nil || len(calls) != want {
				t.Errorf("with %v for each request, the receive made %d (%v), want %d", delay, len(calls), err, want)
			}
		})
	}
}

// selectOneAfter responds to each request of an owner with one message, until the test ends.
func selectOneAfter(t *testing.T, o *owner, delay time.Duration) {
	for {
		select {
		case <-o.mailbox.wake:
			testcheck.Sleep(delay)
			c := takeCall(t, o)
			c.received = make([]Received, 1)
			c.respond(nil)
		case <-t.Context().Done():
			return
		}
	}
}
