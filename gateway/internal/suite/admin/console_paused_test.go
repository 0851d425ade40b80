package admin_test

import (
	"net/http"
	"testing"
	"time"

	"sqsgate/gateway/console"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func TestConsoleShowsAPausedMessage(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		const list, detail = "/ui/queues/q.fifo/messages", "/ui/queues/q.fifo/messages/0/0"
		queue := s.CreateQueue("q.fifo", object{"FifoQueue": "true", "ContentBasedDeduplication": "true"})
		s.Call("SendMessage", object{"QueueUrl": queue, "MessageBody": "invoice", "MessageGroupId": "g"})
		v := s.OpenConsole(console.Options{})
		wantNo(t, v.WantPage(http.StatusOK, list, "visible invoice"), "paused", "Pause")

		for range 2 {
			testcheck.Elapse(2 * time.Minute)
			handle := "uncounted:" + teststack.Text(s.Receive(queue, nil)[0]["ReceiptHandle"])
			pause := object{"QueueUrl": queue, "ReceiptHandle": handle, "VisibilityTimeout": 60}
			s.Call("ChangeMessageVisibility", pause)
		}
		end := time.UnixMilli(s.PeekMessages("q.fifo/messages").Messages[0].VisibleAt).UTC().Format(time.DateTime)
		v.WantPage(http.StatusOK, list,
			"paused invoice group g paused 2× visible in ", "g invoice paused visible in ", "0 paused 2×")
		v.WantPage(http.StatusOK, detail, "Receive count 0 Pause count 2", "Paused until in ", "("+end+")")

		testcheck.Elapse(2 * time.Minute)
		s.Receive(queue, nil)
		page := v.WantPage(http.StatusOK, list, "in flight invoice group g received 1× paused 2×", "Pause count 2")
		wantNo(t, page, "Paused until")
	})
}
