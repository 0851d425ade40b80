package overview

import (
	"fmt"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/api"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/operator"
)

// expiryWarnings warns if the age of a queue's oldest message nears the retention period of the queue or its dead-letter queue.
func (o *Overview) expiryWarnings(q *catalog.Queue, shown *admin.Queue) (warnings []string) {
	age := shown.OldestAgeSeconds
	if age == nil {
		return nil
	}

	// Only the topic removes such a queue's messages. If it does so early, the queue shows that shorter period.
	if q.LacksChosenPeriod() && shownRetention(shown) == retentionSeconds(q) {
		return unchosenPeriodWarnings(shown)
	}

	target := o.standardDeadLetterQueue(q, shown.DeadLetter.Target)
	if operator.NearsExpiry(q.PeriodUsed(o.opts.Now(), *age, shownRetention(shown)), shownRetention(shown)) {
		warnings = append(warnings, expiryWarning(target, shown))
	}
	keepsAge := target != nil && !q.LacksChosenPeriod() && !target.LacksChosenPeriod()
	if keepsAge && operator.NearsExpiry(target.PeriodUsed(o.opts.Now(), *age, retentionSeconds(target)), retentionSeconds(target)) {
		warnings = append(warnings, deadLetterExpiryWarning(target, *age))
	}
	return warnings
}

// unchosenPeriodWarnings warns if the oldest message of a queue nears the default period, for which its topic is certain
// to keep it.
func unchosenPeriodWarnings(shown *admin.Queue) []string {
	if !operator.NearsExpiry(*shown.OldestAgeSeconds, shownRetention(shown)) {
		return nil
	}
	return []string{fmt.Sprintf("the oldest message is %s old. The queue has no %s, so the topic decides when messages are lost. "+
		"Compare this age with how long the topic keeps the consumer's messages", time.Duration(*shown.OldestAgeSeconds)*time.Second, api.AttrRetention)}
}

// standardDeadLetterQueue returns the named dead-letter queue of a standard queue, or nil if no messages are moved
// there. It also returns nil for a FIFO queue, whose dead letters begin a new retention period.
func (o *Overview) standardDeadLetterQueue(q *catalog.Queue, name string) *catalog.Queue {
	target, found := o.broker.Catalog.Cached(name)
	if !found || q.FIFO || o.broker.RedriveObstacleOf(q) != broker.NoObstacle {
		return nil
	}
	return &target
}

// expiryWarning returns the warning for a queue whose oldest message is about to expire. deadLetterQueue is nil if the
// queue has none.
func expiryWarning(deadLetterQueue *catalog.Queue, shown *admin.Queue) string {
	warning := fmt.Sprintf("messages are about to expire, or are expiring already. The oldest is %s old, and a message is lost at %s. ",
		time.Duration(*shown.OldestAgeSeconds)*time.Second, time.Duration(shownRetention(shown))*time.Second)

	if shownRetention(shown) < api.MaxRetentionSeconds {
		warning += "Raise " + api.AttrRetention + " to keep them, to at most 14 days. "
		if deadLetterQueue != nil && canRetainLonger(deadLetterQueue) {
			warning += "The dead-letter queue " + deadLetterQueue.Name + " needs at least the same retention period. "
		}
	}

	switch {
	case len(shown.DeadLetter.Sources) > 0 || len(shown.DeadLetter.Subscriptions) > 0:
		return warning + "Redrive or export the dead letters that you need"
	case shown.Counts.InFlight == 0:
		return warning + "No message is in flight, so check that the queue's workers are running. " +
			"If only the topic's other consumers need these messages, you do not need to do anything"
	}
	return warning + "Add workers, or look for a message that keeps failing"
}

// deadLetterExpiryWarning warns that a message of the given age, in seconds, would expire soon after being dead-lettered.
func deadLetterExpiryWarning(target *catalog.Queue, age float64) string {
	warning := fmt.Sprintf("a message that fails now may expire as soon as it reaches the dead-letter queue %s. "+
		"Dead letters keep their age: the oldest message here is %s old, and the dead-letter queue loses a message at %s. ",
		target.Name, time.Duration(age)*time.Second, time.Duration(retentionSeconds(target))*time.Second)

	if canRetainLonger(target) {
		return warning + "Raise the " + api.AttrRetention + " of " + target.Name + ", to at most 14 days"
	}
	return warning + "That is the longest retention period, so export the messages that you need"
}

// shownRetention returns the age at which a queue can lose a message, in seconds. Its topic may determine that age.
func shownRetention(shown *admin.Queue) int64 {
	return api.QueueInt(shown.Attributes, api.AttrRetention)
}

func retentionSeconds(q *catalog.Queue) int64 { return api.QueueInt(q.Attributes, api.AttrRetention) }

func canRetainLonger(q *catalog.Queue) bool { return retentionSeconds(q) < api.MaxRetentionSeconds }
