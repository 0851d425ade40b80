package admin_test

import (
	"context"
	"fmt"
	"html"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/console"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

var blockedRow = regexp.MustCompile(`<th scope="row"><a [^>]*>([^<]*)</a>`)

// blockedGroups follows the pages of a queue's blocked groups, and returns their names.
func blockedGroups(v *teststack.Browser, queue string) (groups []string) {
	v.T.Helper()
	path := "/ui/queues/" + queue + "/messages"
	for range 10 {
		_, section, _ := strings.Cut(v.WantPage(http.StatusOK, path), `id="blocked"`)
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
		s := teststack.NewFleet(t, teststack.FleetOptions{}, "a", "b").All[0]
		url := s.CreateQueue("q.fifo", object{"FifoQueue": "true", "YdbShards": "4", "DeduplicationScope": "messageGroup", "VisibilityTimeout": "600"})
		const groups = 25
		handles := make(map[string]any)
		for i := range groups {
			group := fmt.Sprint("g", i)
			s.Call("SendMessage", object{"QueueUrl": url, "MessageBody": "m", "MessageGroupId": group, "MessageDeduplicationId": group})
			handles[group] = s.Receive(url, object{"WaitTimeSeconds": 5})[0]["ReceiptHandle"]
		}

		// The poison message is the last one in the order of the admin API.
		var listed admin.BlockedGroupList
		s.AdminGet("q.fifo/blocked-groups", http.StatusOK, &listed)
		poison := listed.Groups[groups-1].Group
		s.Call("ChangeMessageVisibility", object{"QueueUrl": url, "ReceiptHandle": handles[poison], "VisibilityTimeout": 0})
		s.Receive(url, object{"WaitTimeSeconds": 5})

		want := []string{poison}
		for _, g := range listed.Groups[:groups-1] {
			want = append(want, g.Group)
		}
		if got := blockedGroups(s.OpenConsole(console.Options{}), "q.fifo"); !slices.Equal(got, want) {
			t.Errorf("the console lists %v, want %v", got, want)
		}

		s.AdminGet("q.fifo/blocked-groups", http.StatusOK, &listed)
		if last := listed.Groups[groups-1]; last.Group != poison || last.Message.ReceiveCount != 2 {
			t.Errorf("the admin API ends with %+v, want the group %s", last, poison)
		}
	})
}

// blockGroups blocks groups of a FIFO queue, each with one message that was received once.
func blockGroups(s *teststack.Stack, url string, groups int) {
	s.T.Helper()
	for i := range groups {
		group := fmt.Sprint("g", i)
		s.Call("SendMessage", object{"QueueUrl": url, "MessageBody": group, "MessageGroupId": group, "MessageDeduplicationId": group})
	}
	for received := 0; received < groups; {
		received += max(1, len(s.Receive(url, object{"MaxNumberOfMessages": 10, "VisibilityTimeout": 3600, "WaitTimeSeconds": 5})))
	}
}

// blockWithReceives blocks a group with a message that was received the given number of times.
func blockWithReceives(s *teststack.Stack, url, group string, receives int) {
	s.T.Helper()
	s.Call("SendMessage", object{"QueueUrl": url, "MessageBody": group, "MessageGroupId": group, "MessageDeduplicationId": group})
	for range receives - 1 {
		s.Receive(url, object{"VisibilityTimeout": 0, "WaitTimeSeconds": 5})
	}
	s.Receive(url, object{"VisibilityTimeout": 3600, "WaitTimeSeconds": 5})
}

func TestConsoleMarksAPoisonMessage(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		url := s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
		v := s.OpenConsole(console.Options{})

		blockWithReceives(s, url, "retried", 7)
		if page := v.WantPage(http.StatusOK, "/ui/queues/q.fifo/messages", "retried"); strings.Contains(page, "poison") {
			t.Errorf("a healthy queue has a mark: %s", teststack.PageText(page))
		}

		blockWithReceives(s, url, "stuck", 8)
		page := v.WantPage(http.StatusOK, "/ui/queues/q.fifo/messages", "stuck Possible poison message", "handler probably fails", "redrive it to a dead-letter queue")
		if marks := strings.Count(page, "Possible poison message"); marks != 1 {
			t.Errorf("the page has %d marks, want 1", marks)
		}
	})
}

func TestRankingOfManyDistantPartitionsIsCompleteInTime(t *testing.T) {
	t.Parallel()
	for _, shards := range []int{1, 4} {
		synctest.Test(t, func(t *testing.T) {
			f := teststack.NewFleet(t, teststack.FleetOptions{Latency: 150 * time.Millisecond}, "a", "b")
			s := f.All[0].Stack
			url := s.CreateQueue("q.fifo", teststack.Sharded("q.fifo", shards, "YdbMinActivePartitions", "16", "YdbMaxActivePartitions", "16"))
			blockGroups(s, url, 40)
			blockWithReceives(s, url, "stuck", 3)

			v := s.OpenConsole(console.Options{})
			page := v.WantPage(http.StatusOK, "/ui/queues/q.fifo/messages", "This page has those with the most receives and pauses.")
			if rows := blockedRow.FindAllStringSubmatch(page, -1); len(rows) != 10 || rows[0][1] != "stuck" {
				t.Errorf("%d shards: the page has the groups %q", shards, rows)
			}
		})
	}
}

func TestRankingWithoutAFailedShardIsIncomplete(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		url := s.CreateQueue("q.fifo", teststack.Sharded("q.fifo", 2))
		blockWithReceives(s, url, teststack.GroupInShard(0, 2), 1)
		blockWithReceives(s, url, teststack.GroupInShard(1, 2), 3)

		defer s.Control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
			m, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromClient)
			for _, read := range m.GetInitRequest().GetTopicsReadSettings() {
				if p.Path == "/local/q.fifo" && slices.Contains(read.GetPartitionIds(), 1) {
					f.Status = Ydb.StatusIds_UNAUTHORIZED
				}
			}
			return f
		})()

		var listed admin.BlockedGroupList
		body := s.AdminGet("q.fifo/blocked-groups?ranked=true", http.StatusOK, &listed)
		if len(listed.Groups) != 1 || listed.Groups[0].Group != teststack.GroupInShard(0, 2) || !listed.RankingIncomplete {
			t.Errorf("got %s, want an incomplete ranking with the group of the first shard", body)
		}
	})
}

// stalledGroups is a gateway that does not respond to a ranking, or to any request for blocked groups.
type stalledGroups struct {
	console.Gateway
	onlyRanking bool
}

func (g stalledGroups) BlockedGroups(ctx context.Context, queue string, query admin.MessageQuery) (*admin.BlockedGroupList, error) {
	if g.onlyRanking && !query.Ranked {
		return g.Gateway.BlockedGroups(ctx, queue, query)
	}

	<-ctx.Done()
	return nil, ctx.Err()
}

func TestConsoleKeepsItsMessagesIfTheBlockedGroupsStall(t *testing.T) {
	t.Parallel()
	for onlyRanking, want := range map[bool]string{true: "so they are listed by partition. The cause: context deadline exceeded. Group Blocked by", false: "Not all blocked groups could be listed."} {
		teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
			url := s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
			blockGroups(s, url, 1)
			s.Call("SendMessage", object{"QueueUrl": url, "MessageBody": "a later body", "MessageGroupId": "g0", "MessageDeduplicationId": "later"})

			c, err := console.New(console.Options{Gateway: stalledGroups{s.Server.Console(), onlyRanking}, Catalog: s.Catalog})
			testcheck.Must(t, err)
			t.Cleanup(c.Close)
			handler := admin.New(admin.Options{Console: c, Local: true})

			began := time.Now()
			(&teststack.Browser{T: t, Handler: handler, Header: http.Header{}}).WantPage(http.StatusOK, "/ui/queues/q.fifo/messages", want, "a later body")
			if took := time.Since(began); took > 5100*time.Millisecond {
				t.Errorf("the page took %s", took)
			}
		})
	}
}
