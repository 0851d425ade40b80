package simulation_test

import (
	"os"
	"strings"
	"testing"

	"sqsgate/internal/testing/testcheck"
)

// exemption is something that the simulation tolerates. Its value quotes the identifier, the condition and
// the effect of the case in docs/edge-cases.md that permits it, or a sentence of another page of the manual. A case
// that users cannot notice or act on has its details only here. This file lists all exemptions, and each check that
// tolerates something names its exemption.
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
	lostForward exemption = "R7 | A ReceiveMessage response is lost on its way, and the gateway does not notice that or cannot undo the receive. | The lost receive raises the receive count."
	// While there are faults, the counts of a queue have only a lower bound.
	estimatedCounts exemption = "C3 | A partition has failed, for example because a write to the journal failed, and has not recovered yet. | All messages after its committed offset count as visible, even deleted ones."
	// A count may miss a message that another process has acknowledged less than CountsLag earlier, unless all three are 0.
	laggingCounts exemption = "can be missing from the counts for up to five seconds."
	// On seeds with faults, the numbers of dropped and expired publications have only a lower bound.
	recountedOutcomes exemption = "After a crash, the SNS messages of about the last second are counted again."
	// While there are faults, two responses to one deduplication ID may differ.
	ownMessageID exemption = "D1 | A send is retried after a failover or a broken connection to YDB. | The retry can get its own `MessageId` and `SequenceNumber`, although only the earlier copy is delivered."
	// A copy may be delivered if a purge was in progress at some time between the first send and that delivery.
	stalledAcrossPurge exemption = "D2 | A send is in progress during a purge, or follows a purge that has failed. | If that send is retried, the message can be delivered twice."
	// The same holds in the five minutes after a purge, if that has failed or a fault has disturbed one of the two sends.
	missedPurge exemption = stalledAcrossPurge
	// While there are faults, two partitions may each deliver a message with one ID.
	twoGroups exemption = "D3 | `DeduplicationScope` is `queue`, and one deduplication ID is sent in two message groups during a failover or a broken connection to YDB. | The message can be delivered in both groups."
	// While there are faults, a retry that is stored in the last five seconds of the original's deduplication window may
	// be delivered too, also by the topic's other queues. That margin keeps clock skew from dropping a new message.
	lateRetry exemption = "If the gateway cannot tell whether a message is a duplicate, it delivers the message rather than risk losing it."
	// A retry may be a new message if the journal was dropped after the first send began.
	forgottenIDs exemption = "It also forgets the deduplication IDs, so a retried send can be delivered again."
	// If an operator has deleted or moved a message, a restart can forget its deduplication ID. In a round, the clients
	// therefore do not repeat that send after a restart.
	editedIDs exemption = lateRetry
	// A delete may be rejected if a journal was dropped during the request or just before it.
	forgottenHandles exemption = "It forgets the receive counts and which messages are in flight, so their receipt handles become invalid."
	// If nothing else is counted, the delayed count has no upper bound. It includes publications that will not be delivered.
	pendingPublications exemption = "has pending messages for an empty queue, they count as delayed."
	// On seeds with faults, a publication may be delivered by a filter or in a format that was replaced before it. None may be lost that way.
	staleSettings exemption = "S12 | A gateway is briefly unreachable while a filter or `RawMessageDelivery` changes. | Until it has read the change, it can deliver new messages by the old settings. It never filters one out by them."
	// In a round, Unsubscribe and DeleteTopic may discard the publications that a queue's policy denies.
	removedWhileDenied exemption = "Its deliveries fail until an operator acts, as when a YDB permission is missing or a policy [denies](#allow-the-delivery) them."
	// A lease may end early by as much as the gateways' times were apart.
	clockBehind exemption = "G11 | A gateway's clock is behind the cluster's. | The gateway expires messages late by that much. Once the clock is corrected or another gateway takes over, visibility timeouts and delays can end early by that much. If that happens repeatedly, the errors add up."
)

// covers returns the condition. It marks the places that tolerate something.
func (exemption) covers(condition bool) bool { return condition }

func TestExemptionsAreDocumented(t *testing.T) {
	for file, exemptions := range map[string][]exemption{
		"docs/edge-cases.md":      {lostForward, estimatedCounts, staleSettings, ownMessageID, stalledAcrossPurge, missedPurge, twoGroups, clockBehind},
		"docs/guarantees.md":      {mayTakeEffect, lostReceive, pendingPublications, laggingCounts, lateRetry, editedIDs},
		"docs/metrics.md":         {recountedOutcomes},
		"docs/sns.md":             {removedWhileDenied},
		"docs/troubleshooting.md": {forgottenIDs, forgottenHandles},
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
