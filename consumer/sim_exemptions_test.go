package consumer_test

import (
	"os"
	"strings"
	"testing"

	"sqsgate/internal/testing/testcheck"
)

// exemption is something that the simulation tolerates. Its value quotes the identifier, the condition and
// the effect of the case in docs/edge-cases.md that permits it, or a sentence of another page of the manual. A case
// that users cannot notice or act on has its details only here. This file lists all exemptions, and each check that
// tolerates something names its exemption. The predicates mayBeGone, mayBeFinished, mayHaveCount and mayHaveMoved
// only combine those that are named here.
type exemption string

const (
	// A request that failed or is in flight may or may not take effect (mayBeDeleted, mayBePurged, mayBeMovedOut).
	// Such a send may reach the next queue of the name (mayBeStoredIn).
	mayTakeEffect exemption = "The request may have taken effect."
	// A receive count may skip by one for each receive that failed, or had room for more messages, if the message's
	// partition was opened again afterwards (mayHaveLost).
	reopenedPartition exemption = "R7 | A ReceiveMessage response is lost on its way, and the gateway does not notice that or cannot undo the receive. | The lost receive raises the receive count."
	// The same holds for a receive that may have failed at the message's partition, if the journal or the reread of a body was
	// so slow that its lease may have ended, or if a visibility change may have ended it (mayHaveLost).
	lateReturn exemption = reopenedPartition
	// A stored message need not be delivered if an earlier one had its ID (mayBeRepeated).
	repeatedSend exemption = "A FIFO queue delivers only the first message with a deduplication ID within five minutes."
	// Two sends of an ID may report different positions after a write with an unknown outcome, or if they reached gateways
	// that ran at the same time (oneID).
	ownMessageID exemption = "D1 | A send is retried after a failover or a broken connection to YDB. | The retry can get its own `MessageId` and `SequenceNumber`, although only the earlier copy is delivered."
	// Both such copies may be delivered if a purge began before the second was (mayBothBeDelivered).
	stalledWrite exemption = "D2 | A send is in progress during a purge, or follows a purge that has failed. | If that send is retried, the message can be delivered twice."
	// The same holds if one was written by a gateway that had not learned of a purge (mayBothBeDelivered, oneID).
	missedPurge exemption = stalledWrite
	// Both may also be delivered if they have different groups and partitions (mayBothBeDelivered).
	twoGroups exemption = "D3 | `DeduplicationScope` is `queue`, and one deduplication ID is sent in two message groups during a failover or a broken connection to YDB. | The message can be delivered in both groups."
	// Both may also be delivered if the second was stored in the last five seconds before the ID expired. That margin keeps
	// clock skew from dropping a new message (mayBothBeDelivered).
	lateRetry exemption = "If the gateway cannot tell whether a message is a duplicate, it delivers the message rather than risk losing it."
	// A gateway that loads a partition reads its recent messages for at most three seconds. If it has logged that it missed
	// keys, a second position is possible, and so are the copies of stalledWrite, twoGroups and lateRetry (uncertain).
	unreadIDs exemption = lateRetry
	// An ID may be accepted and delivered again after the queue's journal was dropped (journalDroppedBetween).
	forgottenIDs exemption = "It also forgets the deduplication IDs, so a retried send can be delivered again."
	// A message need not be delivered once it may have outlived the period that was in force (mayBeExpired).
	expiry exemption = "A message expires when its `SentTimestamp` is older than `MessageRetentionPeriod`."
	// A message that has paused may keep its receive count, or become a dead letter early, if its queue ever had a short
	// retention (mayHavePausedLate).
	latePause exemption = "Under a redrive policy, a paused message becomes a dead letter rather than expire."
	// If the dead-letter queue was deleted, a dead letter may be gone with it. One whose move was not complete may be
	// delivered or moved again (droppedBetween, mayBeInDeadLetters).
	deletedTarget exemption = "M1 | The destination queue is deleted while a message is being moved to it. | The message can stay in its source queue although the destination had stored it."
	// Leases and delays may end early, and expiry may be late, by as much as the gateways' times were apart (mayEndEarly, surelyExpired).
	// The time that a lease loses adds up if that happens repeatedly (lostToClocks).
	clockBehind exemption = "G11 | A gateway's clock is behind the cluster's. | The gateway expires messages late by that much. Once the clock is corrected or another gateway takes over, visibility timeouts and delays can end early by that much. If that happens repeatedly, the errors add up."
)

// covers returns the condition. It marks the places that tolerate something.
func (exemption) covers(condition bool) bool { return condition }

func TestExemptionsAreDocumented(t *testing.T) {
	for file, exemptions := range map[string][]exemption{
		"docs/edge-cases.md":      {reopenedPartition, lateReturn, ownMessageID, stalledWrite, missedPurge, twoGroups, deletedTarget, clockBehind},
		"docs/guarantees.md":      {mayTakeEffect, repeatedSend, expiry, lateRetry, unreadIDs, latePause},
		"docs/troubleshooting.md": {forgottenIDs},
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
