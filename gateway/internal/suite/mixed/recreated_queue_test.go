package mixed_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/api"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
)

// addReader keeps a topic beyond its queues.
func addReader(s *teststack.Stack, topic string) {
	s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: topic, AddConsumers: []*Ydb_Topic.Consumer{{Name: "analytics"}}})
}

func wantAllCommitted(t *testing.T, s *teststack.Stack, topic string) {
	t.Helper()
	testcheck.Elapse(time.Minute)
	d, err := ydb.Describe(t.Context(), s.Conn.Topics(), ydb.DescribeRequest{Path: topic, Consumer: api.DefaultConsumer})
	testcheck.Must(t, err)
	for _, p := range d.Partitions {
		if p.Committed != p.End {
			t.Errorf("partition %d is committed up to %d of %d", p.ID, p.Committed, p.End)
		}
	}
}

func TestRecreatedQueueGetsOnlyWhatFollowsTheDeletion(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"t", "t.fifo"} {
		t.Run(name, func(t *testing.T) {
			teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
				topic := "/local/" + name
				attributes, send := object{}, s.Send
				if strings.HasSuffix(name, ".fifo") {
					attributes = object{"FifoQueue": "true", "ContentBasedDeduplication": "true"}
					send = s.SendGrouped
				}
				s.CreateQueue(name, attributes)
				addReader(s, topic)

				for round := range 3 {
					send(name, "handled")
					s.WantDrained(name, "handled")
					send(name, "left behind")
					s.Call("DeleteQueue", object{"QueueUrl": name})
					s.WriteRecords(topic, 0, fmt.Sprint("app", round), teststack.TextRecord("in between"))
					s.CreateQueue(name, attributes)

					s.WantFound(name, "", "in between")
					s.WantFound(name, "state=deleted")
					s.WantVisible(name, 1)
					s.WantDrained(name, "in between")
					s.WantFound(name, "state=deleted", "in between")
				}
				wantAllCommitted(t, s, topic)
			})
		})
	}
}

func TestRecreatedQueueSkipsTheSplitPartitionsOfItsPredecessor(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		fifo := object{"FifoQueue": "true", "ContentBasedDeduplication": "true"}
		s.CreateQueue("t.fifo", fifo)
		addReader(s, "/local/t.fifo")
		s.SendGrouped("t.fifo", "a", "b", "c")
		testcheck.Must(t, s.Control.Split("/local/t.fifo", 0))
		s.SendGrouped("t.fifo", "d", "e", "f")

		s.Call("DeleteQueue", object{"QueueUrl": "t.fifo"})
		s.CreateQueue("t.fifo", fifo)
		s.SendGrouped("t.fifo", "a")
		s.WantVisible("t.fifo", 1)
		s.WantDrained("t.fifo", "a")
		wantAllCommitted(t, s, "/local/t.fifo")
	})
}

// A queue with a consumer of its own is counted and searched without being loaded.
func TestRecreatedQueueShowsOnlyItsOwnMessagesBeforeItIsLoaded(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		s.CreateQueue("t", nil)
		s.CreateQueue("t@billing", nil)
		s.Send("t", "a", "b", "c")
		s.Call("DeleteQueue", object{"QueueUrl": "t@billing"})
		s.CreateQueue("t@billing", nil)
		s.WantVisible("t@billing", 0)

		s.Send("t", "new")
		s.WantVisible("t@billing", 1)
		s.WantFound("t@billing", "newest=true", "new")
		s.WantFound("t@billing", "newest=true&state=deleted")
		s.WantDrained("t@billing", "new")
	})
}

func TestQueueThatIsAddedByARequestIsRecreatedToo(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Catalog: teststack.AutoCreateConsumers}, func(_ *testing.T, s *teststack.Stack) {
		s.CreateQueue("t", nil)
		s.Send("t", "old")
		s.WantDrained("t@billing", "old")
		s.Call("DeleteQueue", object{"QueueUrl": "t@billing"})

		s.Send("t", "new")
		s.WantDrained("t@billing", "new")
	})
}

func TestOtherNewQueuesStartAtTheOldestMessage(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		s.CreateYDBTopic("/local/theirs", 1)
		for _, name := range []string{"ours", "theirs"} {
			s.CreateQueue(name, nil)
			addReader(s, "/local/"+name)
			s.Send(name, "old")
			s.Call("DeleteQueue", object{"QueueUrl": name})
		}

		for _, name := range []string{"ours@billing", "theirs"} {
			s.CreateQueue(name, nil)
			s.WantDrained(name, "old")
		}
	})
}
