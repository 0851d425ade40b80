package overview

import (
	"context"
	"encoding/json"

	"sqsgate/gateway/api"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/catalog"
)

// Definition returns the YdbDefinition attribute, which is the queue's exported configuration as JSON. It loads no
// queue, and does not fail if the topic cannot be described. It names only the consumers whose queues the caller
// may list, and counts the others.
func (o *Overview) Definition(ctx context.Context, q *catalog.Queue, mayList func(queue string) bool) string {
	d := api.Definition{Attributes: q.Attributes, ExistingTopic: !q.OnOwnTopic()}
	if _, consumer := api.SplitName(q.Name); consumer != "" {
		d.Use = api.ConsumerUsed
	}
	d.Others = o.consumersOfOthers(ctx, q, mayList)
	d.DefaultConsumer = o.broker.DefaultConsumer
	d.InMemory = o.opts.InMemory

	text, _ := json.Marshal(d) // strings always encode
	return string(text)
}

// consumersOfOthers returns the consumers that other applications have on the topic of q.
func (o *Overview) consumersOfOthers(ctx context.Context, q *catalog.Queue, mayList func(queue string) bool) *api.OtherConsumers {
	all, err := o.broker.TopicConsumers(ctx, q)
	others := &api.OtherConsumers{Unknown: err != nil}
	for _, one := range all {
		switch {
		case one.Kind != broker.OtherConsumer:
		case mayList(one.Queue):
			others.Names = append(others.Names, one.Name)
		default:
			others.Hidden++
		}
	}
	return others
}
