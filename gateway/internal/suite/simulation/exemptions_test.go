package simulation_test

import (
	"os"
	"strings"
	"testing"

	"sqsgate/internal/testing/testcheck"
)

// exemption is something that the simulation tolerates. Its value quotes the identifier, the condition and
// the effect of the case in docs/edge-cases.md that permits it, or a sentence of docs/guarantees.md if it is normal
// behavior. This file lists all of them, and each check that tolerates something names its exemption.
type exemption string

const (
	// Requests may fail, but only on seeds with faults. Such a request, and one whose client has left, may or may not
	// take effect. That holds for sends, deletes, visibility changes, purges, settings, filters, edits and replays.
	// Repeating it can then find the queue deleted, or the move task started.
	mayTakeEffect exemption = "The request may have taken effect."
	// A receive count may skip, and a message may stay hidden, by one lease for each receive that failed or whose
	// client has left.
	lostReceive exemption = "The messages return after the visibility timeout at the latest."
	// While there are faults, the same holds for a receive that its gateway may have repeated.
	lostForward exemption = "R7 | A ReceiveMessage response is lost on its way to the client or between gateways. Or the gateway tries to undo a receive that reached no client, but the partition has been reloaded, or the message has been received again or moved. | The lost receive raises the receive count, even if the client then gets the result of a retry."
	// While there are faults, the counts of a queue have only a lower bound.
	estimatedCounts exemption = "C3 | A partition has failed, for example because a write to the journal failed, and has not recovered yet. | All messages after its committed offset count as visible, even deleted ones."
	// A count may miss a message that another process has acknowledged less than CountsLag earlier, unless all three are 0.
	laggingCounts exemption = "C1 | You ask one gateway process for the counts, but a message was not sent or moved through that process. | The message can be missing from the counts for up to five seconds after it is stored."
	// On seeds with faults, the numbers of dropped and expired publications have only a lower bound.
	recountedOutcomes exemption = "S1 | A gateway crashes or fails over. | A subscription's metrics can count an SNS message twice."
	// While there are faults, two responses to one deduplication ID may differ.
	ownMessageID exemption = "D1 | A send is retried after a failover or a lost session. | The retry can get its own `MessageId` and `SequenceNumber`, although only the earlier copy is delivered."
	// A copy may be delivered if a purge was in progress at some time between the first send and that delivery.
	stalledAcrossPurge exemption = "D2a | A send's write to the topic is delayed until after both a retry of that send and a purge. | The message can be delivered again."
	// The same holds in the five minutes after a purge, if that has failed or a fault has disturbed one of the two sends.
	missedPurge exemption = "D2b | A send overlaps with a purge, follows a failed purge, or reaches the queue's previous owner after a purge. | A retry of that send can cause the message to be delivered again."
	// While there are faults, two partitions may each deliver a message with one ID.
	twoGroups exemption = "D3 | `DeduplicationScope` is `queue`, and one deduplication ID is sent in two message groups during a failover or a lost session. | The message can be delivered in both groups."
	// While there are faults, a send may be delivered again just before its ID expires.
	lateRetry exemption = "D12 | A retry is stored, as in D1 or D9, within the last five seconds of the original's deduplication window. | Both messages are delivered, also by the topic's other queues."
	// A retry may be a new message if the journal was dropped after the first send began.
	forgottenIDs exemption = "D4a | An operator drops a journal. | The gateway forgets the deduplication IDs in that journal, so a retried send can be delivered again."
	// In a round, the clients do not repeat such a request after a restart.
	editedIDs exemption = "D4b | An operator deletes or moves a message, and the gateway restarts. | The message's deduplication ID can be forgotten."
	// A delete may be rejected if a journal was dropped during the request or just before it.
	forgottenHandles exemption = "G3 | An operator drops a journal. | The receipt handles of the messages that the journal tracked become invalid."
	// If nothing else is counted, the delayed count has no upper bound. It includes publications that will not be delivered.
	pendingPublications exemption = "has pending messages for an empty queue, they count as delayed."
	// On seeds with faults, a publication may be delivered by a filter or in a format that was replaced before it. None may be lost that way.
	staleSettings exemption = "S12 | A gateway is not notified of a changed filter or `RawMessageDelivery`, because it is briefly unreachable. | Until it has read the change, it can deliver new messages by the old settings. It never filters one out by them."
	// In a round, Unsubscribe and DeleteTopic may discard the publications that a queue's policy denies.
	removedWhileDenied exemption = "Its deliveries fail until an operator acts, as when a YDB permission is missing or a policy [denies](#allow-the-delivery) them."
	// A lease may end early by as much as the gateways' times were apart.
	clockBehind exemption = "G11 | A gateway's clock is behind the cluster's. | The gateway expires messages late by that much. A visibility timeout or a delay in that gateway's queues can end early by that much, once the clock is corrected or another gateway takes over. If that happens repeatedly during one visibility timeout, the errors add up."
)

// covers returns the condition. It marks the places that tolerate something.
func (exemption) covers(condition bool) bool { return condition }

func TestExemptionsAreDocumented(t *testing.T) {
	for file, exemptions := range map[string][]exemption{
		"docs/edge-cases.md": {lostForward, estimatedCounts, laggingCounts, recountedOutcomes, staleSettings, ownMessageID, stalledAcrossPurge, missedPurge, twoGroups, lateRetry, forgottenIDs, editedIDs, forgottenHandles, clockBehind},
		"docs/guarantees.md": {mayTakeEffect, lostReceive, pendingPublications},
		"docs/sns.md":        {removedWhileDenied},
	} {
		page, err := os.ReadFile("../../../../" + file)
		testcheck.Must(t, err)
		text := strings.Join(strings.Fields(string(page)), " ")
		for _, e := range exemptions {
			if !strings.Contains(text, string(e)) {
				t.Errorf("%s does not say %q", file, e)
			}
		}
	}
}
