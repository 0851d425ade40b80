package overview

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/gateway/api"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/catalog"
)

const (
	// usesTimeout bounds the check of whether the other queues on a topic were ever used. maxUseChecks bounds the
	// parallel calls of that check.
	usesTimeout  = 3 * time.Second
	maxUseChecks = 8
)

// Definition returns the YdbDefinition attribute, which is the queue's exported configuration as JSON. It loads no
// queue, and does not fail if the topic cannot be described. It names only the consumers whose queues the caller
// may list, and counts the others.
func (o *Overview) Definition(ctx context.Context, q *catalog.Queue, mayList func(queue string) bool) string {
	d := api.Definition{Attributes: q.Attributes, ExistingTopic: !q.OnOwnTopic(), Use: o.useOf(ctx, q)}
	if len(q.Attributes)+len(q.Tags) == 0 {
		d.UnusedConsumer = o.broker.Catalog.AltersOnUse(ctx, q)
	}
	d.Others = o.consumersOfOthers(ctx, q, mayList)
	d.DefaultConsumer = o.broker.DefaultConsumer
	d.InMemory = o.opts.InMemory

	text, _ := json.Marshal(d) // strings always encode
	return string(text)
}

// useOf reports whether a queue with a non-default consumer (topic@consumer) has been used, or has only been looked up.
// It returns "" for the default consumer.
func (o *Overview) useOf(ctx context.Context, q *catalog.Queue) api.ConsumerUse {
	if _, consumer := api.SplitName(q.Name); consumer == "" {
		return ""
	}

	switch onlyFound, err := o.broker.Catalog.CheckOnlyFound(ctx, q); {
	case err != nil:
		return api.ConsumerUnknown
	case onlyFound:
		return api.ConsumerLookedUp
	}
	return api.ConsumerUsed
}

// consumersOfOthers returns the consumers that other applications have on the topic of q. A consumer that was looked
// up as a queue but never used counts as another application's.
func (o *Overview) consumersOfOthers(ctx context.Context, q *catalog.Queue, mayList func(queue string) bool) *api.OtherConsumers {
	all, err := o.broker.TopicConsumers(ctx, q)
	all = slices.DeleteFunc(all, func(one broker.TopicConsumer) bool { return one.Name == q.Consumer })
	uses := o.usesOf(ctx, all)

	others := &api.OtherConsumers{Unknown: err != nil || slices.Contains(uses, api.ConsumerUnknown)}
	for i, one := range all {
		switch {
		case one.Kind != broker.OtherConsumer && uses[i] != api.ConsumerLookedUp:
		case mayList(one.Queue):
			others.Names = append(others.Names, one.Name)
		default:
			others.Hidden++
		}
	}
	return others
}

// usesOf calls useOf in parallel for each consumer that is a queue.
func (o *Overview) usesOf(ctx context.Context, consumers []broker.TopicConsumer) []api.ConsumerUse {
	ctx, cancel := context.WithTimeout(ctx, usesTimeout)
	defer cancel()

	uses := make([]api.ConsumerUse, len(consumers))
	var group errgroup.Group
	group.SetLimit(maxUseChecks)
	for i, one := range consumers {
		if one.Kind == broker.QueueConsumer && one.Entry != nil {
			group.Go(func() error {
				uses[i] = o.useOf(ctx, one.Entry)
				return nil
			})
		}
	}

	_ = group.Wait() // useOf reports a failure as api.ConsumerUnknown.
	return uses
}
