package overview

import (
	"fmt"
	"time"

	"sqsgate/gateway/api"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/traffic"
)

// A queue gets a warning if its recent redeliveries reach both thresholds. The alert SqsgateRedeliveries uses the same values.
//
// The percentage lies between two cases. A healthy FIFO queue that retries one message in twenty reaches up to 33%,
// because the rest of a batch of ten is redelivered too. A queue that delivers every message twice reaches 50%.
const (
	redeliveredPercent = 40
	leastRedeliveries  = 5
)

// leastDuplicates is the number of recently deduplicated sends that triggers a warning. The duplicates must also
// outnumber the stored messages, which the occasional retries of a healthy sender do not.
const leastDuplicates = 20

// trafficWarnings warns of frequent redeliveries and deduplicated sends in a queue's recent traffic at this gateway.
func (o *Overview) trafficWarnings(q *catalog.Queue) (warnings []string) {
	recent := o.broker.Traffic.Recent(broker.TrafficKey(q))
	if recent.Redelivered >= leastRedeliveries && 100*recent.Redelivered >= redeliveredPercent*recent.Received {
		warnings = append(warnings, o.redeliveryWarning(q, &recent))
	}
	if recent.Deduplicated >= leastDuplicates && recent.Deduplicated > recent.Stored {
		warnings = append(warnings, o.duplicateWarning(q, &recent))
	}
	return warnings
}

func (o *Overview) redeliveryWarning(q *catalog.Queue, recent *traffic.Counts) string {
	warning := fmt.Sprintf("%d of the %d messages received in the last %d minutes were redeliveries", recent.Redelivered, recent.Received, traffic.RecentMinutes)
	if recent.ExpiredHandles > 0 {
		warning += fmt.Sprintf(", and deletes or visibility changes failed for %d expired receipt handles", recent.ExpiredHandles)
	}
	if o.broker.Clustered() {
		warning += ". That is only this gateway's share"
	}

	timeout := time.Duration(api.QueueInt(q.Attributes, api.AttrVisibilityTimeout)) * time.Second
	return warning + fmt.Sprintf(". If the workers need longer than the %s of %s, raise it, or extend it while they work. "+
		"Otherwise their handlers are probably failing, so read their logs", api.AttrVisibilityTimeout, timeout)
}

func (o *Overview) duplicateWarning(q *catalog.Queue, recent *traffic.Counts) string {
	warning := fmt.Sprintf("%d of the %d messages sent in the last %d minutes were dropped as duplicates. ",
		recent.Deduplicated, recent.Deduplicated+recent.Stored, traffic.RecentMinutes)

	if api.QueueInt(q.Attributes, api.AttrShards) > 1 {
		if o.broker.Clustered() {
			warning += "That covers only the shards that this gateway owns. "
		}
		warning += "Check for throttling first, because the retries of partly throttled batches are harmless duplicates. "
	}

	warning += "Unless the senders are repeating the same messages on purpose, give each message its own MessageDeduplicationId, " +
		"and keep that ID in retries"
	if api.QueueValue(q.Attributes, api.AttrContentBased) == "true" {
		warning += ". Without that ID, messages with the same body are duplicates"
	}
	return warning
}
