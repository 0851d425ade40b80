package replica

import (
	"context"
	"time"

	"sqsgate/consumer"
	snsentry "sqsgate/internal/sns/entry"
)

// Retentions returns the MessageRetentionPeriod of queues and subscriptions, for consumer.Options.Retention.
func (l *Log) Retentions() consumer.RetentionSource { return retentions{l} }

type retentions struct{ log *Log }

func (r retentions) CatchUp(ctx context.Context) error { return r.log.SharedCatchUp(ctx) }

func (r retentions) Retention(topic, consumer string, incarnation uint64) (time.Duration, bool) {
	v := r.log.View
	v.mu.RLock()
	defer v.mu.RUnlock()
	name := v.names.Name(topic)
	if consumer != v.names.Consumer {
		name += "@" + consumer
	}
	names := []string{name}
	if snsentry.IsConsumer(consumer) { // the name of a subscription does not follow from its consumer
		names = v.state.sns
	}
	for _, name := range names {
		if e, ok := v.state.queues[name]; ok && e.Incarnation == incarnation && e.Consumer == consumer {
			_, queue := snsentry.Split(name)
			return e.Lifetime(), e.SNS == nil || queue != "" // an SNS topic has no MessageRetentionPeriod
		}
	}
	return 0, false
}
