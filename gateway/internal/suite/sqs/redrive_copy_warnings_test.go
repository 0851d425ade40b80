package sqs_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/gateway/console"
	"sqsgate/gateway/operator"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
)

const (
	warnsOfReader  = "The copies for orders@billing also reach the Topic API consumer analytics."
	warnsOfYounger = "That can apply to the queue orders@v2 (created 2000-01-01T"
)

// addReaderAndYoungerQueue adds two consumers that get the copies of the existing messages.
func addReaderAndYoungerQueue(s *neighbors) {
	s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/orders", AddConsumers: []*Ydb_Topic.Consumer{{Name: "analytics"}}})
	s.CreateQueue("orders@v2", nil)
}

func TestWarningsNameWhoElseGetsTheCopies(t *testing.T) {
	t.Parallel()
	withNeighbors(t, teststack.Options{}, "", func(t *testing.T, s *neighbors) {
		s.CreateQueue("retry", nil)
		s.CreateSNSTopic("events", teststack.Attributes{"YdbTopic": s.orders})
		s.poison("paid")
		s.wantRedriveWarnings("")

		addReaderAndYoungerQueue(s)
		recent := fmt.Sprint("origins=orders@billing:", time.Now().UnixMilli())
		s.wantRedriveWarnings("", warnsOfReader, warnsOfYounger)
		s.wantRedriveWarnings("to=orders@billing", warnsOfReader, warnsOfYounger)
		s.wantRedriveWarnings(recent, warnsOfReader)
		s.wantRedriveWarnings(recent+",deleted:1&to=orders@billing", warnsOfReader,
			"not a dead letter of orders@billing also reaches the SNS topic events, the queue orders@v2 and the queue orders.")
		s.wantRedriveWarnings("to=orders", "consumer analytics, the queue orders@billing, the SNS topic events and the queue orders@v2.")
		s.wantRedriveWarnings("to=retry")
		for _, query := range []string{"to=missing", "to=dead", "to=", "origins=orders", "origins=orders:-1", "all=true"} {
			s.AdminGet("dead/redrive-warnings?"+query, http.StatusBadRequest, nil)
		}

		s.moveOne("")
		s.WantDrained(s.billing, "paid")
		s.wantReplayWarnings("all=true", warnsOfReader, warnsOfYounger)
		s.wantReplayWarnings("all=true&to=retry")
		s.replay(s.billing, "all=true", 1)
		if lines := s.taskLog.Lines("move task can reach other consumers", warnsOfReader, warnsOfYounger); len(lines) != 2 {
			t.Errorf("the task and the replay have logged %q", lines)
		}
	})
}

func TestWarningsOfAQueueThatIsTooLargeToRead(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	withNeighbors(t, teststack.Options{}, "", func(_ *testing.T, s *neighbors) {
		s.CreateQueue("jobs", object{"RedrivePolicy": teststack.RedrivePolicy(s.dead, 1)})
		provenance := codec.Provenance{SourceARN: teststack.QueueARNPrefix + s.billing, SentMillis: time.Now().UnixMilli()}
		letter := codec.Moved(codec.Record{Codec: codec.Raw, Data: []byte("m")}, provenance)
		s.WriteRecords("/local/dead", 0, "mover", slices.Repeat([]codec.Record{letter}, operator.MaxMessageLimit+1)...)
		testcheck.Elapse(time.Second)

		s.wantRedriveWarnings("")
		s.wantRedriveWarnings("to=orders@billing", "Any message that is not a dead letter of orders@billing also reaches the queue orders.")
	})
}

func TestConsoleNamesWhoElseGetsTheCopies(t *testing.T) {
	t.Parallel()
	withNeighbors(t, teststack.Options{}, "", func(_ *testing.T, s *neighbors) {
		s.poison("paid")
		addReaderAndYoungerQueue(s)
		v := s.OpenConsole(console.Options{})

		v.WantPage(http.StatusOK, v.RedirectOf("/ui/queues/dead/messages/redrive"), warnsOfReader, warnsOfYounger)
		v.WantPage(http.StatusOK, v.RedirectOf("/ui/queues/orders/messages/replay"), "for orders also reach the Topic API consumer analytics.", warnsOfYounger)

		link := "/ui/" + strings.TrimPrefix(v.Attribute("/ui/queues/dead/dead-letters", `aria-live="polite" hx-get`), "./")
		v.WantPage(http.StatusOK, link, warnsOfReader, warnsOfYounger)
		v.WantPage(http.StatusOK, link+"&destination=orders", "the queue orders@billing and the queue orders@v2.")
	})
}

func TestFailedDescriptionFailsNoRedrive(t *testing.T) {
	t.Parallel()
	withNeighbors(t, teststack.Options{}, "", func(t *testing.T, s *neighbors) {
		const unknown = "Its topic could not be described"
		s.poison("paid")

		resume := s.Control.Stall("DescribeTopic", "/local/orders", 100)
		s.wantRedriveWarnings("", unknown)
		s.StartMove(s.dead, "", 0)
		testcheck.Elapse(5 * time.Second)
		resume()

		s.WantMove(s.dead, "COMPLETED 1/1", teststack.SleepSecond)
		s.WantDrained(s.billing, "paid")
		s.WantDrained(s.orders)
		if lines := s.taskLog.Lines(unknown); len(lines) != 1 {
			t.Errorf("the task has logged %q", lines)
		}
	})
}
