package admin_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"sqsgate/gateway/console"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func TestRedriveDialogPredictsTheTasksOutcome(t *testing.T) {
	t.Parallel()
	for _, suffix := range []string{"", ".fifo"} {
		opts := teststack.Options{Log: new(testcheck.Log)}
		teststack.RunWithTasks(t, opts, new(testcheck.Log), func(t *testing.T, s *teststack.Stack) {
			jobs, dead := s.CreateWithDeadLetters(suffix, 1)
			s.SendGrouped(dead, "held")
			s.Receive(dead, object{"VisibilityTimeout": 3600})
			s.SendGrouped(jobs, "a", "b")
			s.FailAll(jobs)
			v := s.OpenConsole(console.Options{})
			warnings := "/ui/queues/" + dead + "/messages/copy-warnings?destination="

			wantNo(t, v.WantPage(http.StatusOK, warnings), "no source queue")
			s.StartMove(dead, "", 0)
			s.WantMove(dead, "COMPLETED 2/2", teststack.SleepSecond)

			s.SendGrouped(dead, "sourceless")
			s.FailAll(jobs)
			v.WantPage(http.StatusOK, warnings,
				"1 message will stay in this queue", "moves what it can, and then fails")
			s.StartMove(dead, "", 0)
			s.WantMove(dead, "FAILED 2/3", teststack.SleepSecond)
			s.WantVisible(jobs, 2)
		})
	}
}

func TestFIFOPreviewIgnoresOtherGroupsInFlight(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		const inFlight = 5010 // More than one search of a preview lists.
		queue := s.CreateQueue("q.fifo", object{"FifoQueue": "true", "ContentBasedDeduplication": "true"})
		for batch := range inFlight / 10 {
			var entries []object
			for i := range 10 {
				id := fmt.Sprint(batch*10 + i)
				entries = append(entries, object{"Id": id, "MessageBody": id, "MessageGroupId": id})
			}
			s.Call("SendMessageBatch", object{"QueueUrl": queue, "Entries": entries})
			s.Receive(queue, object{"MaxNumberOfMessages": 10, "VisibilityTimeout": 3600})
		}
		send := func(body, group string) {
			s.Call("SendMessage", object{"QueueUrl": queue, "MessageBody": body + group, "MessageGroupId": group})
		}
		v := s.OpenConsole(console.Options{})
		preview := func(text string) string {
			return steps(v, v.RedirectOf("/ui/queues/q.fifo/messages/redrive?contains="+text))
		}
		wantText := func(page, want string) {
			t.Helper()
			if got := teststack.PageText(page); !strings.Contains(got, want) {
				t.Errorf("the preview does not say %q: %s", want, got)
			}
		}

		send("few", "a")
		send("few", "b")
		page := preview("few")
		wantText(page, "Redrive up to 2 messages")
		wantNo(t, page, "in flight now keep", "Too many")

		send("few", fmt.Sprint(inFlight-1))
		wantText(preview("few"), "in flight now keep 1 of the 3 messages")

		for i := range 11 {
			send("many", fmt.Sprint("group", i))
		}
		page = preview("many")
		wantText(page, "Too many messages are in flight to check in advance")
		wantNo(t, page, "in flight now keep", "Wait for the workers")
	})
}
