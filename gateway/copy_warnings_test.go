package gateway_test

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
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testsize"
)

const (
	warnsOfReader  = "The copies for orders@billing also reach the Topic API consumer analytics."
	warnsOfYounger = "That can apply to the queue orders@v2 (created 2000-01-01T"
)

func (s *neighbors) wantRedriveWarnings(query string, want ...string) {
	s.t.Helper()
	var got admin.RedriveWarnings
	s.peek(s.dead+"/redrive-warnings?"+query, http.StatusOK, &got)
	if got.Warnings == nil || !slices.EqualFunc(got.Warnings, want, strings.Contains) {
		s.t.Errorf("the warnings for %q are %q, want %q", query, got.Warnings, want)
	}
}

// addReaderAndYoungerQueue adds two consumers that get the copies of the existing messages.
func (s *neighbors) addReaderAndYoungerQueue() {
	s.alter(&Ydb_Topic.AlterTopicRequest{Path: ordersTopic, AddConsumers: []*Ydb_Topic.Consumer{{Name: "analytics"}}})
	s.create("orders@v2", nil)
}

func TestWarningsNameWhoElseGetsTheCopies(t *testing.T) {
	t.Parallel()
	withNeighbors(t, parts{}, "", func(t *testing.T, s *neighbors) {
		s.create("retry", nil)
		s.fanOut("events", settings{"YdbTopic": s.orders})
		s.poison("paid")
		s.wantRedriveWarnings("")

		s.addReaderAndYoungerQueue()
		recent := fmt.Sprint("origins=orders@billing:", time.Now().UnixMilli())
		s.wantRedriveWarnings("", warnsOfReader, warnsOfYounger)
		s.wantRedriveWarnings("to=orders@billing", warnsOfReader, warnsOfYounger)
		s.wantRedriveWarnings(recent, warnsOfReader)
		s.wantRedriveWarnings(recent+",deleted:1&to=orders@billing", warnsOfReader,
			"not a dead letter of orders@billing also reaches the SNS topic events, the queue orders@v2 and the queue orders.")
		s.wantRedriveWarnings("to=orders", "consumer analytics, the queue orders@billing, the SNS topic events and the queue orders@v2.")
		s.wantRedriveWarnings("to=retry")
		for _, query := range []string{"to=missing", "to=dead", "to=", "origins=orders", "origins=orders:-1", "all=true"} {
			s.peek("dead/redrive-warnings?"+query, http.StatusBadRequest, nil)
		}

		// A lookup makes a queue of the reader's consumer, which does not stop the reader from getting the copies.
		s.call("GetQueueUrl", object{"QueueName": "orders@analytics"})
		s.moveOne("")
		s.wantBodies(s.billing, "paid")
		wantWarnings(t, s.previewReplay(s.billing, "all=true"), warnsOfReader, warnsOfYounger)
		wantWarnings(t, s.previewReplay(s.billing, "all=true&to=retry"))
		s.replay(s.billing, "all=true", 1)
		if lines := s.taskLog.Lines("move task can reach other consumers", warnsOfReader, warnsOfYounger); len(lines) != 2 {
			t.Errorf("the task and the replay have logged %q", lines)
		}
	})
}

func TestWarningsOfAQueueThatIsTooLargeToRead(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	withNeighbors(t, parts{}, "", func(_ *testing.T, s *neighbors) {
		s.create("jobs", object{"RedrivePolicy": redrivePolicy(s.dead, 1)})
		provenance := codec.Provenance{SourceARN: queuePrefix + s.billing, SentMillis: time.Now().UnixMilli()}
		letter := codec.Moved(codec.Record{Codec: codec.Raw, Data: []byte("m")}, provenance)
		s.write("/local/dead", 0, "mover", slices.Repeat([]codec.Record{letter}, admin.MaxMessageLimit+1)...)
		testcheck.Elapse(time.Second)

		s.wantRedriveWarnings("")
		s.wantRedriveWarnings("to=orders@billing", "Any message that is not a dead letter of orders@billing also reaches the queue orders.")
	})
}

func TestConsoleNamesWhoElseGetsTheCopies(t *testing.T) {
	t.Parallel()
	withNeighbors(t, parts{}, "", func(_ *testing.T, s *neighbors) {
		s.poison("paid")
		s.addReaderAndYoungerQueue()
		v := s.visit(console.Options{})

		v.see(http.StatusOK, v.pinned("/ui/queues/dead/messages/redrive"), warnsOfReader, warnsOfYounger)
		v.see(http.StatusOK, v.pinned("/ui/queues/orders/messages/replay"), "for orders also reach the Topic API consumer analytics.", warnsOfYounger)

		link := "/ui/" + strings.TrimPrefix(v.attribute("/ui/queues/dead/dead-letters", `aria-live="polite" hx-get`), "./")
		v.see(http.StatusOK, link, warnsOfReader, warnsOfYounger)
		v.see(http.StatusOK, link+"&destination=orders", "the queue orders@billing and the queue orders@v2.")
	})
}

func TestFailedDescriptionFailsNoRedrive(t *testing.T) {
	t.Parallel()
	withNeighbors(t, parts{}, "", func(t *testing.T, s *neighbors) {
		const unknown = "Its topic could not be described"
		s.poison("paid")

		resume := s.control.Stall("DescribeTopic", ordersTopic, 100)
		s.wantRedriveWarnings("", unknown)
		s.startMove(s.dead, "", 0)
		testcheck.Elapse(5 * time.Second)
		resume()

		s.wantMove(s.dead, "COMPLETED 1/1", aSecond)
		s.wantBodies(s.billing, "paid")
		s.wantBodies(s.orders)
		if lines := s.taskLog.Lines(unknown); len(lines) != 1 {
			t.Errorf("the task has logged %q", lines)
		}
	})
}
