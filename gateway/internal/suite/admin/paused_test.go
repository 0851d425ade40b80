package admin_test

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func TestOperatorFindsAndMovesAPausedPoisonMessage(t *testing.T) {
	t.Parallel()
	teststack.RunFleet(t, func(t *testing.T, f *teststack.Fleet) {
		fifo := object{"FifoQueue": "true", "ContentBasedDeduplication": "true", "VisibilityTimeout": "3600"}
		url := f.All[0].CreateQueue("q.fifo", fifo)
		other := f.All[0].CreateQueue("other.fifo", fifo)
		owner, others := f.Owner("q.fifo")
		s := others[0]

		s.Call("SendMessage", object{"QueueUrl": url, "MessageBody": "healthy", "MessageGroupId": "a"})
		s.Receive(url, object{"MaxNumberOfMessages": 1})
		for _, body := range []string{"poison", "successor"} {
			s.Call("SendMessage", object{"QueueUrl": url, "MessageBody": body, "MessageGroupId": "b"})
		}
		const pauses = 12
		for range pauses {
			var got []object
			for i := 0; i < 10 && len(got) == 0; i++ {
				got = s.Receive(url, object{"MaxNumberOfMessages": 1, "WaitTimeSeconds": 20})
			}
			handle := "uncounted:" + teststack.Text(got[0]["ReceiptHandle"])
			pause := object{"QueueUrl": url, "ReceiptHandle": handle, "VisibilityTimeout": 600}
			s.Call("ChangeMessageVisibility", pause)
		}

		var blocked admin.BlockedGroupList
		s.AdminGet("q.fifo/blocked-groups?ranked=true&limit=1", http.StatusOK, &blocked)
		first := blocked.Groups[0]
		if m := first.Message; first.Group != "b" || !first.MaybePoison || !m.Paused || m.PauseCount != pauses {
			t.Errorf("the first blocked group is %+v", first)
		}

		f.Kill(owner)
		testcheck.Elapse(time.Minute)
		m := s.PeekMessages("q.fifo/messages?contains=poison").Messages[0]
		if !m.Paused || m.Rejected || m.ReceiveCount != 0 {
			t.Errorf("after a failover, the message is %+v", m)
		}

		s.WantEdit("q.fifo", "redrive?contains=successor&to=other.fifo", admin.EditResult{Matched: 1, Blocked: 1})
		s.WantEdit("q.fifo", "redrive?group=b&to=other.fifo", admin.EditResult{Matched: 2, Changed: 2})
		if got := s.DrainNow(other); !slices.Equal(got, []string{"poison", "successor"}) {
			t.Errorf("the target has %q", got)
		}
	})
}
