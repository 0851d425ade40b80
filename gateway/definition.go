package gateway

import (
	"context"
	"encoding/json"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/internal/broker"
	"sqsgate/internal/definition"
)

// definitionOf returns the value of YdbDefinition. It opens no queue, and does not fail if the topic cannot be described.
func (s *Server) definitionOf(ctx context.Context, c *call, q *catalog.Queue) string {
	d := definition.Queue{Attributes: q.Attributes, ExistingTopic: !q.OnOwnTopic(), Use: s.useOf(ctx, q)}
	if len(q.Attributes)+len(q.Tags) == 0 {
		d.UnusedConsumer = s.opts.Catalog.AltersOnUse(ctx, q)
	}
	if q.FIFO {
		d.DeduplicationScope = q.DeduplicationScope
	}
	d.Others = s.consumersOfOthers(ctx, c, q)

	text, _ := json.Marshal(d) // strings always encode
	return string(text)
}

// useOf returns the use of a named consumer, and nothing for the default one.
func (s *Server) useOf(ctx context.Context, q *catalog.Queue) definition.Use {
	if _, consumer := api.SplitName(q.Name); consumer == "" {
		return ""
	}

	switch onlyFound, err := s.opts.Catalog.CheckOnlyFound(ctx, q); {
	case err != nil:
		return definition.Unknown
	case onlyFound:
		return definition.LookedUp
	}
	return definition.Used
}

// consumersOfOthers returns the consumers that other applications have on the topic of q. It omits one that was looked
// up if the caller may list it, because the definition of that queue says so.
func (s *Server) consumersOfOthers(ctx context.Context, c *call, q *catalog.Queue) *definition.Consumers {
	all, err := s.broker.TopicConsumers(ctx, q)
	others := &definition.Consumers{Unknown: err != nil}

	for _, one := range all {
		listable := c.caller == nil || c.caller.Allows("ListQueues", one.Queue)
		isOtherQueue := one.Kind == broker.QueueConsumer && one.Entry != nil && one.Name != q.Consumer
		switch {
		case one.Kind == broker.OtherConsumer && listable:
			others.Names = append(others.Names, one.Name)
		case one.Kind == broker.OtherConsumer:
			others.Hidden++
		case isOtherQueue && !listable && s.useOf(ctx, one.Entry) == definition.LookedUp:
			others.Hidden++
		}
	}
	return others
}
