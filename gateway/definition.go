package gateway

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/internal/broker"
	"sqsgate/internal/definition"
)

const (
	// usesTimeout bounds the check of whether the other queues on a topic were ever used. maxUseChecks bounds the
	// parallel calls of that check.
	usesTimeout  = 3 * time.Second
	maxUseChecks = 8
)

// definitionOf returns the YdbDefinition attribute, which is the queue's exported configuration as JSON. It loads no
// queue, and does not fail if the topic cannot be described.
func (s *Server) definitionOf(ctx context.Context, c *call, q *catalog.Queue) string {
	d := definition.Queue{Attributes: q.Attributes, ExistingTopic: !q.OnOwnTopic(), Use: s.useOf(ctx, q)}
	if len(q.Attributes)+len(q.Tags) == 0 {
		d.UnusedConsumer = s.opts.Catalog.AltersOnUse(ctx, q)
	}
	d.Others = s.consumersOfOthers(ctx, c, q)
	d.DefaultConsumer = s.opts.DefaultConsumer
	d.InMemory = s.opts.InMemory

	text, _ := json.Marshal(d) // strings always encode
	return string(text)
}

// useOf reports whether a queue with a non-default consumer (topic@consumer) has been used, or has only been looked up.
// It returns "" for the default consumer.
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

// consumersOfOthers returns the consumers that other applications have on the topic of q. A consumer that was looked
// up as a queue but never used counts as another application's.
func (s *Server) consumersOfOthers(ctx context.Context, c *call, q *catalog.Queue) *definition.Consumers {
	all, err := s.broker.TopicConsumers(ctx, q)
	all = slices.DeleteFunc(all, func(one broker.TopicConsumer) bool { return one.Name == q.Consumer })
	uses := s.usesOf(ctx, all)

	others := &definition.Consumers{Unknown: err != nil || slices.Contains(uses, definition.Unknown)}
	for i, one := range all {
		switch {
		case one.Kind != broker.OtherConsumer && uses[i] != definition.LookedUp:
		case c.caller == nil || c.caller.Allows("ListQueues", one.Queue):
			others.Names = append(others.Names, one.Name)
		default:
			others.Hidden++
		}
	}
	return others
}

// usesOf calls useOf in parallel for each consumer that is a queue.
func (s *Server) usesOf(ctx context.Context, consumers []broker.TopicConsumer) []definition.Use {
	ctx, cancel := context.WithTimeout(ctx, usesTimeout)
	defer cancel()

	uses := make([]definition.Use, len(consumers))
	var group errgroup.Group
	group.SetLimit(maxUseChecks)
	for i, one := range consumers {
		if one.Kind == broker.QueueConsumer && one.Entry != nil {
			group.Go(func() error {
				uses[i] = s.useOf(ctx, one.Entry)
				return nil
			})
		}
	}

	_ = group.Wait() // useOf reports a failure as definition.Unknown.
	return uses
}

// listScope returns the value of definition.ListHeader. It depends only on the access key, so that it reveals nothing
// about the names of others. Only a key for all names covers the empty name.
func listScope(covers func(name string) bool) string {
	if covers("") {
		return definition.ListAll
	}
	return definition.ListRestricted
}
