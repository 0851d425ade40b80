package overview

import (
	"fmt"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/internal/broker"
	"sqsgate/gateway/internal/operator"
	"sqsgate/gateway/internal/traffic"
)

// A queue has a warning if its recent redeliveries reach both limits. The alert SqsgateRedeliveries has them too.
//
// A FIFO group that retries one message in twenty reaches up to a third, because the rest of a batch of ten is delivered
// again too. Workers that need a second delivery for every message reach half.
const (
	redeliveredPercent = 40
	leastRedeliveries  = 5
)

// workerWarnings explains why the messages of a queue are not being processed. shown is the rest of its description.
func (o *Overview) workerWarnings(q *catalog.Queue, shown *admin.Queue) (warnings []string) {
	period := api.QueueInt(q.Attributes, api.AttrRetention)
	if age := shown.OldestAgeSeconds; age != nil && operator.NearsExpiry(*age, period) {
		warnings = append(warnings, expiryWarning(shown, period))
	}

	recent := o.broker.Traffic.Recent(broker.TrafficKey(q))
	if recent.Redelivered >= leastRedeliveries && 100*recent.Redelivered >= redeliveredPercent*recent.Received {
		warnings = append(warnings, o.redeliveryWarning(q, &recent))
	}
	return warnings
}

// expiryWarning describes a queue whose oldest message nears the retention period, which is in seconds.
func expiryWarning(shown *admin.Queue, period int64) string {
	age := time.Duration(*shown.OldestAgeSeconds) * time.Second
	warning := fmt.Sprintf("messages are about to expire, or are expiring already. The oldest is %s old, and a message is lost at %s. ",
		age, time.Duration(period)*time.Second)

	if period < api.MaxRetentionSeconds {
		warning += "Raise " + api.AttrRetention + " to keep them. "
	}

	switch {
	case len(shown.DeadLetter.Sources) > 0 || len(shown.DeadLetter.Subscriptions) > 0:
		return warning + "Redrive or export the dead letters that you need"
	case shown.Counts.InFlight == 0:
		return warning + "No message is in flight, so check that the queue's workers are running"
	}
	return warning + "Add workers, or look for a message that keeps failing"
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
