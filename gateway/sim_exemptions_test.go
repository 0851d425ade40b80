package gateway_test

import (
	"os"
	"strings"
	"testing"

	"sqsgate/internal/testcheck"
)

// exemption is something that the simulation tolerates. Its value is the sentence of docs/guarantees.md that permits
// it. This file lists all of them, and each check that tolerates something names its exemption.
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
	lostForward exemption = "A failover can also lose the response of a queue's owner to another gateway."
	// While there are faults, the counts of a queue have only a lower bound.
	estimatedCounts exemption = "While a partition is being reopened or cannot be served, all its uncommitted messages count as visible, even deleted ones."
	// A count may miss a message that another process has acknowledged less than countsLag earlier.
	laggingCounts exemption = "Any other message can be missing for up to five seconds after it is stored."
	// On seeds with faults, the numbers of dropped and expired publications have only a lower bound.
	recountedOutcomes exemption = "After a crash or a failover, the outcome counters can count a publication again."
	// While there are faults, two responses to one deduplication ID may differ.
	ownMessageID exemption = "After a failover or a lost session, a retry can get its own `MessageId` and `SequenceNumber` while the earlier copy is delivered, once."
	// A copy may be delivered if a purge was in progress at some time between the first send and that delivery.
	stalledAcrossPurge exemption = "A write that stalls across both its own retry and a purge can be delivered again."
	// The same holds in the five minutes after a purge, if that has failed or a fault has disturbed one of the two sends.
	missedPurge exemption = "A send that overlaps with a purge, follows a failed one, or reaches a former owner after one can likewise be delivered again by its retry."
	// While there are faults, two partitions may each deliver a message with one ID.
	twoGroups exemption = "With the scope `queue`, an ID that is sent in two groups during a failover or a lost session can be delivered in both."
	// A retry may be a new message if the journal was dropped after the first send began.
	forgottenIDs exemption = "Dropping a journal forgets the IDs of its partition, so their retries can be delivered again."
	// A delete may be rejected if a journal was dropped during the request or just before it.
	forgottenHandles exemption = "Its receipt handles become invalid too."
)

// covers returns the condition. It marks the places that tolerate something.
func (exemption) covers(condition bool) bool { return condition }

func TestExemptionsAreDocumented(t *testing.T) {
	page, err := os.ReadFile("../docs/guarantees.md")
	testcheck.Must(t, err)
	text := strings.Join(strings.Fields(string(page)), " ")
	for _, e := range []exemption{mayTakeEffect, lostReceive, lostForward, estimatedCounts, laggingCounts, recountedOutcomes, ownMessageID, stalledAcrossPurge, missedPurge, twoGroups, forgottenIDs, forgottenHandles} {
		if !strings.Contains(text, string(e)) {
			t.Errorf("docs/guarantees.md does not say %q", e)
		}
	}
}
