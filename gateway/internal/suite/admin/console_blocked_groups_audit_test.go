package admin_test

import (
	"net/http"
	"path/filepath"
	"slices"
	"testing"

	"sqsgate/gateway/console"
	"sqsgate/internal/audit"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func TestBlockedGroupsAreCountedInTheAuditLog(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "audit.log")
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		queue := s.CreateQueue("q.fifo", object{"FifoQueue": "true", "ContentBasedDeduplication": "true"})
		for _, group := range []string{"a", "b"} {
			s.Call("SendMessage", object{"QueueUrl": queue, "MessageBody": "private-" + group, "MessageGroupId": group})
			s.Receive(queue, object{"WaitTimeSeconds": 1})
		}

		log, err := audit.Open(audit.Options{Path: path})
		testcheck.Must(t, err)
		s.OpenConsole(console.Options{Audit: log}).WantPage(http.StatusOK, "/ui/queues/q.fifo/messages?state=delayed", "private-a", "private-b")

		var got []string
		for _, e := range teststack.AuditRecords(t, log, path) {
			got = append(got, e.Action+" "+e.Resource+" "+e.Detail)
		}
		want := []string{"PeekMessages q.fifo shown 0; state=delayed", "PeekMessages q.fifo shown 2"}
		if !slices.Equal(got, want) {
			t.Errorf("got the records %q, want %q", got, want)
		}
	})
}
