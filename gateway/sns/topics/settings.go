package topics

import (
	"time"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns"
	"sqsgate/gateway/sns/fanout"
	"sqsgate/internal/sns/entry"
)

func (s *Service) newSubscription(q *catalog.Queue) *fanout.Subscription {
	targets := &queues{
		catalog:        s.opts.Catalog,
		denials:        s.denials,
		policyPending:  s.opts.PolicyPending,
		subscription:   q.Name,
		rechecks:       s.rechecks,
		urgentRechecks: s.urgentRechecks,
	}
	return fanout.NewSubscription(targets, s.opts.Clock, entry.Logger(s.opts.Logger, q.Name))
}

func (s *Service) settingsOf(q *catalog.Queue) *fanout.Settings {
	sub := subscriptionOf(*q)
	o := &s.opts
	parsed, err := sns.SubscriptionSettingsOf(q.Attributes)
	arn := sns.TopicARN(o.Region, o.Account, sub.Topic)
	settings := &fanout.Settings{
		ARN: arn + ":" + sub.ID, TopicARN: arn, FIFO: q.FIFO, Raw: parsed.Raw, Filter: parsed.Filter,
		Endpoint: o.PublicURL, Encodings: o.Encodings,
		Topic: sub.Topic, Queue: sub.Queue, DeadLetters: o.QueueName(parsed.DeadLetterARN),
		Retention:     time.Duration(api.QueueInt(q.Attributes, api.AttrRetention)) * time.Second,
		ExpiredBefore: q.ExpiredBefore, RetentionRaised: q.RetentionRaised, Restores: q.Restores,
		PolicyBytes: len(q.Attributes[sns.AttrFilterPolicy]), Err: err,
	}
	settings.Replaced = replacedSettings(settings, historyOf(q.Attributes))
	return settings
}

// replacedSettings parses a history. It omits invalid settings, so that their messages get the later ones.
func replacedSettings(current *fanout.Settings, h history) (list []fanout.Replaced) {
	for _, r := range h {
		parsed, err := sns.SubscriptionSettingsOf(r.Attributes)
		if err != nil {
			continue
		}

		former := *current
		former.Raw = parsed.Raw
		former.Filter = parsed.Filter
		former.PolicyBytes = len(r.Attributes[sns.AttrFilterPolicy])
		list = append(list, fanout.Replaced{Settings: &former, Ends: r.Ends})
	}
	return list
}
