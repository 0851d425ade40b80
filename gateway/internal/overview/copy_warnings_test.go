package overview_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/internal/console"
	"sqsgate/gateway/internal/teststack"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testsize"
)

const (
	warnsOfReader  = "The copies for orders@billing also reach the Topic API consumer analytics."
	warnsOfYounger = "That can apply to the queue orders@v2 (created 2000-01-01T"
)

// addReaderAndYoungerQueue adds two consumers that get the copies of the existing messages.
func addReaderAndYoungerQueue(s *teststack.Neighbors) {
	s.Alter(&Ydb_Topic.AlterTopicRequest{Path: teststack.OrdersTopic, AddConsumers: []*Ydb_Topic.Consumer{{Name: "analytics"}}})
	s.Create("orders@v2", nil)
}

func TestWarningsNameWhoElseGetsTheCopies(t *testing.T) {
	t.Parallel()
	teststack.WithNeighbors(t, teststack.Parts{}, "", func(t *testing.T, s *teststack.Neighbors) {
		s.Create("retry", nil)
		s.FanOut("events", teststack.Settings{"YdbTopic": s.Orders})
		s.Poison("paid")
		s.WantRedriveWarnings("")

		addReaderAndYoungerQueue(s)
		recent := fmt.Sprint("origins=orders@billing:", time.Now().UnixMilli())
		s.WantRedriveWarnings("", warnsOfReader, warnsOfYounger)
		s.WantRedriveWarnings("to=orders@billing", warnsOfReader, warnsOfYounger)
		s.WantRedriveWarnings(recent, warnsOfReader)
		s.WantRedriveWarnings(recent+",deleted:1&to=orders@billing", warnsOfReader,
			"not a dead letter of orders@billing also reaches the SNS topic events, the queue orders@v2 and the queue orders.")
		s.WantRedriveWarnings("to=orders", "consumer analytics, the queue orders@billing, the SNS topic events and the queue orders@v2.")
		s.WantRedriveWarnings("to=retry")
		for _, query := range []string{"to=missing", "to=dead", "to=", "origins=orders", "origins=orders:-1", "all=true"} {
			s.Peek("dead/redrive-warnings?"+query, http.StatusBadRequest, nil)
		}

		// A lookup makes a queue of the reader's consumer, which does not stop the reader from getting the copies.
		s.Call("GetQueueUrl", object{"QueueName": "orders@analytics"})
		s.MoveOne("")
		s.WantBodies(s.Billing, "paid")
		wantWarnings(t, s.PreviewReplay(s.Billing, "all=true"), warnsOfReader, warnsOfYounger)
		wantWarnings(t, s.PreviewReplay(s.Billing, "all=true&to=retry"))
		s.Replay(s.Billing, "all=true", 1)
		if lines := s.TaskLog.Lines("move task can reach other consumers", warnsOfReader, warnsOfYounger); len(lines) != 2 {
			t.Errorf("the task and the replay have logged %q", lines)
		}
	})
}

func TestWarningsOfAQueueThatIsTooLargeToRead(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	teststack.WithNeighbors(t, teststack.Parts{}, "", func(_ *testing.T, s *teststack.Neighbors) {
		s.Create("jobs", object{"RedrivePolicy": teststack.RedrivePolicy(s.Dead, 1)})
		provenance := codec.Provenance{SourceARN: teststack.QueuePrefix + s.Billing, SentMillis: time.Now().UnixMilli()}
		letter := codec.Moved(codec.Record{Codec: codec.Raw, Data: []byte("m")}, provenance)
		s.Write("/local/dead", 0, "mover", slices.Repeat([]codec.Record{letter}, admin.MaxMessageLimit+1)...)
		testcheck.Elapse(time.Second)

		s.WantRedriveWarnings("")
		s.WantRedriveWarnings("to=orders@billing", "Any message that is not a dead letter of orders@billing also reaches the queue orders.")
	})
}

func TestConsoleNamesWhoElseGetsTheCopies(t *testing.T) {
	t.Parallel()
	teststack.WithNeighbors(t, teststack.Parts{}, "", func(_ *testing.T, s *teststack.Neighbors) {
		s.Poison("paid")
		addReaderAndYoungerQueue(s)
		v := s.Visit(console.Options{})

		v.See(http.StatusOK, v.Pinned("/ui/queues/dead/messages/redrive"), warnsOfReader, warnsOfYounger)
		v.See(http.StatusOK, v.Pinned("/ui/queues/orders/messages/replay"), "for orders also reach the Topic API consumer analytics.", warnsOfYounger)

		link := "/ui/" + strings.TrimPrefix(v.Attribute("/ui/queues/dead/dead-letters", `aria-live="polite" hx-get`), "./")
		v.See(http.StatusOK, link, warnsOfReader, warnsOfYounger)
		v.See(http.StatusOK, link+"&destination=orders", "the queue orders@billing and the queue orders@v2.")
	})
}

func TestFailedDescriptionFailsNoRedrive(t *testing.T) {
	t.Parallel()
	teststack.WithNeighbors(t, teststack.Parts{}, "", func(t *testing.T, s *teststack.Neighbors) {
		const unknown = "Its topic could not be described"
		s.Poison("paid")

		resume := s.Control.Stall("DescribeTopic", teststack.OrdersTopic, 100)
		s.WantRedriveWarnings("", unknown)
		s.StartMove(s.Dead, "", 0)
		testcheck.Elapse(5 * time.Second)
		resume()

		s.WantMove(s.Dead, "COMPLETED 1/1", teststack.ASecond)
		s.WantBodies(s.Billing, "paid")
		s.WantBodies(s.Orders)
		if lines := s.TaskLog.Lines(unknown); len(lines) != 1 {
			t.Errorf("the task has logged %q", lines)
		}
	})
}
