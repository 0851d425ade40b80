package consumer

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testcheck"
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
					refuseAll(o.mailbox.take(nil), nil)
				case <-t.Context().Done():
				}
			}()
		}

		q := &Queue{opts: &Options{MaxAnswerBytes: 1 << 20}}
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
	if got := askedPartitions(t, long, 7, 50); !slices.Equal(got, []int64{0, 7, 50}) {
		t.Errorf("a long poll asked %v, want the first partition and those with messages", got)
	}

	// A short poll has no second chance, so it does not rely on the published status.
	if got := askedPartitions(t, ReceiveRequest{Max: 10}); len(got) != 100 {
		t.Errorf("a short poll asked %d of 100 partitions", len(got))
	}
}
