package consumer_test

import (
	"os"
	"strings"
	"testing"

	"sqsgate/internal/testcheck"
)

// exemption is something that the simulation tolerates. Its value is the sentence of docs/guarantees.md that permits
// it. This file lists all of them, and each check that tolerates something names its exemption. The predicates
// mayBeGone, mayBeFinished, mayHaveCount and mayHaveMoved only combine those that are named here.
type exemption string

const (
	// A request that failed or is in flight may or may not take effect (mayBeDeleted, mayBePurged, mayBeMovedOut).
	// Such a send may reach the next queue of the name (mayBeStoredIn).
	mayTakeEffect exemption = "The request may have taken effect."
	// A receive count may skip by one for each receive that failed, or had room for more messages, if the message's
	// partition was opened again afterwards (mayHaveLost).
	reopenedPartition exemption = "A response is lost on its way to the client or between gateways, or the partition is reopened before the message is returned."
	// The same holds for a failed receive if the journal was so slow that its lease may have ended (mayHaveLost).
	lateReturn exemption = "A receive also stays counted if its lease ends, and another receive or a move takes the message before it is returned."
	// The copy of a send that failed, or that had to search for its offset, need not be delivered if an earlier send
	// had its ID (mayBeRepeated).
	repeatedSend exemption = "A FIFO queue delivers only the first message with a deduplication ID within five minutes."
	// A message need not be delivered once it may have outlived the period that was in force (mayBeExpired).
	expiry exemption = "A message expires when its `SentTimestamp` is older than `MessageRetentionPeriod`."
	// If the dead-letter queue was deleted, a dead letter may be gone with it. One whose move was not complete may be
	// delivered or moved again (droppedBetween, mayBeInDeadLetters).
	deletedTarget exemption = "If the target is deleted during a move, the message can stay in its source queue although the target had stored it."
)

// covers returns the condition. It marks the places that tolerate something.
func (exemption) covers(condition bool) bool { return condition }

func TestExemptionsAreDocumented(t *testing.T) {
	page, err := os.ReadFile("../docs/guarantees.md")
	testcheck.Must(t, err)
	text := strings.Join(strings.Fields(string(page)), " ")
	for _, e := range []exemption{mayTakeEffect, reopenedPartition, lateReturn, repeatedSend, expiry, deletedTarget} {
		if !strings.Contains(text, string(e)) {
			t.Errorf("docs/guarantees.md does not say %q", e)
		}
	}
}
