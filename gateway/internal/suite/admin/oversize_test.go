package admin_test

import (
	"net/http"
	"strings"
	"testing"

	"sqsgate/consumer"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/console"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// An operator sees why a message is held, and can remove it in every way while workers keep polling.
func TestOperatorRemovesAnOversizedMessage(t *testing.T) {
	t.Parallel()
	const queue, target = "q.fifo", "target.fifo"
	for name, c := range map[string]struct {
		remove func(*teststack.Stack)
		left   []string
		moved  int
	}{
		"delete": {
			remove: func(s *teststack.Stack) {
				s.WantEdit(queue, "delete?contains=large", admin.EditResult{Matched: 1, Changed: 1})
			},
			left: []string{"behind"},
		},
		"redrive the group": {
			remove: func(s *teststack.Stack) {
				s.WantEdit(queue, "redrive?contains=behind&to="+target, admin.EditResult{Matched: 1, Blocked: 1})
				s.WantEdit(queue, "redrive?group=g&to="+target, admin.EditResult{Matched: 2, Changed: 2})
			},
			moved: 2,
		},
		"a move task": {
			remove: func(s *teststack.Stack) {
				s.CreateQueue("other.fifo", teststack.Sharded("other.fifo", 1, "RedrivePolicy", teststack.RedrivePolicy(queue, 1)))
				s.StartMove(queue, target, 0)
				s.WantMove(queue, "COMPLETED 2/2", func() { s.Receive(s.QueueURL(queue), object{"WaitTimeSeconds": 1}) })
			},
			moved: 2,
		},
		"a redrive policy": {
			remove: func(s *teststack.Stack) {
				s.Call("SetQueueAttributes", object{"QueueUrl": s.QueueURL(queue), "Attributes": teststack.RedriveTo(target)})
			},
			left:  []string{"behind"},
			moved: 1,
		},
	} {
		t.Run(name, func(t *testing.T) {
			log := new(testcheck.Log)
			opts := teststack.Options{Log: log, Consumer: func(o *consumer.Options) { o.MaxResponseBytes = 64 << 10 }}
			teststack.RunWithTasks(t, opts, log, func(t *testing.T, s *teststack.Stack) {
				s.CreateQueue(queue, object{"FifoQueue": "true"})
				copies := s.CreateQueue(target, object{"FifoQueue": "true"})
				s.WriteRecords("/local/"+queue, 0, "writer",
					teststack.TextRecord(strings.Repeat("large", 20_000), "__key", "g"),
					teststack.TextRecord("behind", "__key", "g"),
					teststack.TextRecord("other", "__key", "h"))
				s.WantDrained(queue, "other")

				var blocked admin.BlockedGroupList
				s.AdminCall(http.MethodGet, queue+"/blocked-groups", &blocked)
				if len(blocked.Groups) != 1 || !blocked.Groups[0].Message.TooLarge || blocked.Groups[0].Waiting != 1 {
					t.Errorf("%d groups are blocked, want one behind a message that is too large", len(blocked.Groups))
				}
				s.OpenConsole(console.Options{}).WantPage(http.StatusOK, "/ui/queues/"+queue+"/messages", "too large for a ReceiveMessage response")
				if lines := log.Lines("exceeds the response size limit", "outcome=held"); len(lines) != 1 {
					t.Errorf("the warnings are %q, want one", lines)
				}

				c.remove(s)
				s.WantDrained(queue, c.left...)
				s.WantVisible(copies, c.moved)
			})
		})
	}
}
