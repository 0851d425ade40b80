package gateway_test

import (
	"fmt"
	"html"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/internal/console"
)

var blockedRow = regexp.MustCompile(`<th scope="row"><a [^>]*>([^<]*)</a>`)

// blockedGroups follows the pages of a queue's blocked groups, and returns their names.
func (v *visitor) blockedGroups(queue string) (groups []string) {
	v.t.Helper()
	path := "/ui/queues/" + queue + "/messages"
	for range 10 {
		_, section, _ := strings.Cut(v.see(http.StatusOK, path), `id="blocked"`)
		section, _, _ = strings.Cut(section, "</section>")
		for _, row := range blockedRow.FindAllStringSubmatch(section, -1) {
			groups = append(groups, row[1])
		}

		_, next, found := strings.Cut(section, `rel="next" href="./`)
		if !found {
			break
		}
		next, _, _ = strings.Cut(next, `"`)
		path = "/ui/" + html.UnescapeString(next)
	}
	return groups
}

func TestConsoleRanksBlockedGroupsAcrossShards(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newVirtualFleet(t, "a", "b").all[0]
		url := s.create("q.fifo", object{"FifoQueue": "true", "YdbShards": "4", "DeduplicationScope": "messageGroup", "VisibilityTimeout": "600"})
		const groups = 25
		handles := make(map[string]any)
		for i := range groups {
			group := fmt.Sprint("g", i)
			s.call("SendMessage", object{"QueueUrl": url, "MessageBody": "m", "MessageGroupId": group, "MessageDeduplicationId": group})
			handles[group] = s.messages(url, object{"WaitTimeSeconds": 5})[0]["ReceiptHandle"]
		}

		// The poison message is the last one in the order of the admin API.
		var listed admin.BlockedGroupList
		s.peek("q.fifo/blocked-groups", http.StatusOK, &listed)
		poison := listed.Groups[groups-1].Group
		s.call("ChangeMessageVisibility", object{"QueueUrl": url, "ReceiptHandle": handles[poison], "VisibilityTimeout": 0})
		s.messages(url, object{"WaitTimeSeconds": 5})

		want := []string{poison}
		for _, g := range listed.Groups[:groups-1] {
			want = append(want, g.Group)
		}
		if got := s.visit(console.Options{}).blockedGroups("q.fifo"); !slices.Equal(got, want) {
			t.Errorf("the console lists %v, want %v", got, want)
		}

		s.peek("q.fifo/blocked-groups", http.StatusOK, &listed)
		if last := listed.Groups[groups-1]; last.Group != poison || last.Message.ReceiveCount != 2 {
			t.Errorf("the admin API ends with %+v, want the group %s", last, poison)
		}
	})
}
