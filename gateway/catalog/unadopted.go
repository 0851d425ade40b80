package catalog

import (
	"context"
	"fmt"
	"slices"

	"sqsgate/gateway/catalog/internal/consumers"
	"sqsgate/internal/ydb"
)

// Unadopted returns the queue names of the consumers that the topic at a path below the queue root has besides those
// of SNS.Sharing. It returns none for a topic that a gateway has created.
//
// The result can be ten seconds old, or older while the topic cannot be described. Unadopted returns ErrUnavailable
// only if it has no earlier result.
func (c *Catalog) Unadopted(ctx context.Context, path string) ([]string, error) {
	_, topic, _, err := c.names.parse(path)
	if err != nil {
		return nil, nil // no topic has this path
	}
	sharing := c.SNS().Sharing(path)
	if slices.ContainsFunc(sharing, func(q Queue) bool { return q.OnOwnTopic() }) {
		return nil, nil
	}

	described, err := c.unadopted.Get(ctx, topic)
	if err != nil {
		return nil, asUnavailable(fmt.Errorf("listing the consumers of topic %s: %w", topic, err))
	}

	var queues []string
	for _, consumer := range described {
		switch {
		case slices.ContainsFunc(sharing, func(q Queue) bool { return q.Consumer == consumer }): // adopted since
		case consumer == c.names.consumer:
			queues = append(queues, path)
		default:
			queues = append(queues, path+"@"+consumer)
		}
	}
	return queues, nil
}

// describeUnadopted returns the consumers of a topic that belong to no entry. The others are not cached, so that they
// cease to count as soon as their entries are deleted.
func (c *Catalog) describeUnadopted(ctx context.Context, topic string) ([]string, error) {
	t, err := c.server.Describe(ctx, topic)
	if err != nil {
		return nil, err
	}
	if t == nil {
		return nil, c.explainUndescribed(ctx, topic)
	}

	entries := c.entriesOn(topic)
	var list []string
	for _, consumer := range t.GetConsumers() {
		if !slices.ContainsFunc(entries, func(e entry) bool { return e.Consumer == consumer.GetName() }) {
			list = append(list, consumer.GetName())
		}
	}
	return list, nil
}

// explainUndescribed returns the error for a topic that a description has reported as missing. That counts only if
// a listing agrees or, in a private directory, if no entry uses the topic.
func (c *Catalog) explainUndescribed(ctx context.Context, topic string) error {
	there, err := c.server.Listed(ctx, topic)
	switch {
	case ydb.Denied(err) && len(c.entriesOn(topic)) == 0:
		return consumers.ErrNoTopic
	case err != nil:
		return err
	case there:
		return &HiddenError{Queue: c.names.name(topic), Topic: topic}
	}
	return consumers.ErrNoTopic
}
