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
	// The same holds for a failed receive if the journal or the reread of a body was so slow that its lease may have ended,
	// or if a visibility change may have ended it (mayHaveLost).
	lateReturn exemption = "A receive also stays counted if its lease ends, and another receive or a move takes the message before it is returned."
	// A stored message need not be delivered if an earlier one had its ID (mayBeRepeated).
	repeatedSend exemption = "A FIFO queue delivers only the first message with a deduplication ID within five minutes."
	// Two sends of an ID may report different positions after a write with an unknown outcome, or if they reached gateways
	// that ran at the same time (oneID).
	ownMessageID exemption = "After a failover or a lost session, a retry can get its own `MessageId` and `SequenceNumber` while the earlier copy is delivered, once."
	// Both such copies may be delivered if a purge began before the second was (mayBothBeDelivered).
	stalledWrite exemption = "A write that stalls across both its own retry and a purge can be delivered again."
	// The same holds if one was written by a gateway that had not learned of a purge (mayBothBeDelivered, oneID).
	missedPurge exemption = "A send that overlaps with a purge, follows a failed one, or reaches a former owner after one can likewise be delivered again by its retry."
	// Both may also be delivered if they have different groups and partitions (mayBothBeDelivered).
	twoGroups exemption = "With the scope `queue`, an ID that is sent in two groups during a failover or a lost session can be delivered in both."
	// An ID may be accepted and delivered again after the queue's journal was dropped (journalDroppedBetween).
	forgottenIDs exemption = "Dropping a journal forgets the IDs of its partition, so their retries can be delivered again."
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
	for _, e := range []exemption{mayTakeEffect, reopenedPartition, lateReturn, repeatedSend, ownMessageID, stalledWrite, missedPurge, twoGroups, forgottenIDs, expiry, deletedTarget} {
		if !strings.Contains(text, string(e)) {
			t.Errorf("docs/guarantees.md does not say %q", e)
		}
	}
}
