package consumer_test

import (
	"os"
	"strings"
	"testing"

	"sqsgate/internal/testing/testcheck"
)

// exemption is something that the simulation tolerates. Its value quotes the identifier, the condition and
// the effect of the case in docs/edge-cases.md that permits it, or a sentence of docs/guarantees.md if it is normal
// behavior. This file lists all of them, and each check that tolerates something names its exemption. The
// predicates mayBeGone, mayBeFinished, mayHaveCount and mayHaveMoved only combine those that are named here.
type exemption string

const (
	// A request that failed or is in flight may or may not take effect (mayBeDeleted, mayBePurged, mayBeMovedOut).
	// Such a send may reach the next queue of the name (mayBeStoredIn).
	mayTakeEffect exemption = "The request may have taken effect."
	// A receive count may skip by one for each receive that failed, or had room for more messages, if the message's
	// partition was opened again afterwards (mayHaveLost).
	reopenedPartition exemption = "R7 | A ReceiveMessage response is lost on its way to the client or between gateways. Or the gateway tries to undo a receive that reached no client, but the partition has been reloaded, or the message has been received again or moved. | The lost receive raises the receive count, even if the client then gets the result of a retry."
	// The same holds for a receive that may have failed at the message's partition, if the journal or the reread of a body was
	// so slow that its lease may have ended, or if a visibility change may have ended it (mayHaveLost).
	lateReturn exemption = reopenedPartition
	// A stored message need not be delivered if an earlier one had its ID (mayBeRepeated).
	repeatedSend exemption = "A FIFO queue delivers only the first message with a deduplication ID within five minutes."
	// Two sends of an ID may report different positions after a write with an unknown outcome, or if they reached gateways
	// that ran at the same time (oneID).
	ownMessageID exemption = "D1 | A send is retried after a failover or a lost session. | The retry can get its own `MessageId` and `SequenceNumber`, although only the earlier copy is delivered."
	// Both such copies may be delivered if a purge began before the second was (mayBothBeDelivered).
	stalledWrite exemption = "D2a | A send's write to the topic is delayed until after both a retry of that send and a purge. | The message can be delivered again."
	// The same holds if one was written by a gateway that had not learned of a purge (mayBothBeDelivered, oneID).
	missedPurge exemption = "D2b | A send overlaps with a purge, follows a failed purge, or reaches the queue's previous owner after a purge. | A retry of that send can cause the message to be delivered again."
	// Both may also be delivered if they have different groups and partitions (mayBothBeDelivered).
	twoGroups exemption = "D3 | `DeduplicationScope` is `queue`, and one deduplication ID is sent in two message groups during a failover or a lost session. | The message can be delivered in both groups."
	// Both may also be delivered if the second was stored just before the ID expired (mayBothBeDelivered).
	lateRetry exemption = "D12 | A retry is stored, as in D1 or D9, within the last five seconds of the original's deduplication window. | Both messages are delivered, also by the topic's other queues."
	// A second position, and the copies of D2a, D3 and D12, are also possible if a gateway has logged that it missed keys (uncertain).
	unreadIDs exemption = "D9 | While a gateway loads a partition, it cannot read the recently sent messages within three seconds, and logs that. | If the gateway has missed a message's deduplication ID, a retry of that send can get its own `MessageId`. The retry is not delivered, unless it names another group."
	// An ID may be accepted and delivered again after the queue's journal was dropped (journalDroppedBetween).
	forgottenIDs exemption = "D4a | An operator drops a journal. | The gateway forgets the deduplication IDs in that journal, so a retried send can be delivered again."
	// A message need not be delivered once it may have outlived the period that was in force (mayBeExpired).
	expiry exemption = "A message expires when its `SentTimestamp` is older than `MessageRetentionPeriod`."
	// If the dead-letter queue was deleted, a dead letter may be gone with it. One whose move was not complete may be
	// delivered or moved again (droppedBetween, mayBeInDeadLetters).
	deletedTarget exemption = "M1 | The destination queue is deleted while a message is being moved to it. | The message can stay in its source queue although the destination had stored it."
	// Leases and delays may end early, and expiry may be late, by as much as the gateways' times were apart (mayEndEarly, surelyExpired).
	// The time that a lease loses adds up if that happens repeatedly (lostToClocks).
	clockBehind exemption = "G11 | A gateway's clock is behind the cluster's. | The gateway expires messages late by that much. A visibility timeout or a delay in that gateway's queues can end early by that much, once the clock is corrected or another gateway takes over. If that happens repeatedly during one visibility timeout, the errors add up."
)

// covers returns the condition. It marks the places that tolerate something.
func (exemption) covers(condition bool) bool { return condition }

func TestExemptionsAreDocumented(t *testing.T) {
	for file, exemptions := range map[string][]exemption{
		"docs/edge-cases.md": {reopenedPartition, lateReturn, ownMessageID, stalledWrite, missedPurge, twoGroups, lateRetry, unreadIDs, forgottenIDs, deletedTarget, clockBehind},
		"docs/guarantees.md": {mayTakeEffect, repeatedSend, expiry},
	} {
		page, err := os.ReadFile("../" + file)
		testcheck.Must(t, err)
		text := strings.Join(strings.Fields(string(page)), " ")
		for _, e := range exemptions {
			if !strings.Contains(text, string(e)) {
				t.Errorf("%s does not say %q", file, e)
			}
		}
	}
}
