package catalog

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/catalog/internal/replica"
	"sqsgate/internal/ydb"
)

// HiddenError means that a queue's topic exists, but this gateway has no permission to describe
// it. The queue stays in the catalog and is served again when the permission is restored.
type HiddenError struct {
	Queue, Topic string
}

func (e *HiddenError) Error() string {
	return fmt.Sprintf("queue %s: topic %s exists but cannot be described: the gateway's user lacks permissions on it", e.Queue, e.Topic)
}

// noteHidden records whether the gateway lacks permission to describe the queue's topic, and logs each change.
func (v *verifier) noteHidden(ctx context.Context, e replica.Entry, hidden bool) {
	v.mu.Lock()
	before := v.hidden[e.Name]
	if hidden {
		v.hidden[e.Name] = e.Topic
	} else {
		delete(v.hidden, e.Name)
	}
	v.mu.Unlock()
	switch {
	case hidden && before == "":
		v.logger.LogAttrs(ctx, slog.LevelError, "no permission to describe the queue's topic; the queue is unavailable",
			slog.String("queue", e.Name), slog.String("topic", e.Topic))
	case !hidden && before != "":
		v.logger.LogAttrs(ctx, slog.LevelInfo, "the queue's topic is no longer hidden by permissions", slog.String("queue", e.Name))
	}
}

// hiddenTopics returns the topics that the gateway has no permission to describe, by queue name.
func (v *verifier) hiddenTopics() map[string]string {
	v.mu.Lock()
	defer v.mu.Unlock()
	return maps.Clone(v.hidden)
}

// hiddenTopic returns the queue's topic if the gateway has no permission to describe it, or else "".
func (v *verifier) hiddenTopic(name string) string {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.hidden[name]
}

// Errors returns a *HiddenError for each queue whose topic the gateway has no permission to describe, joined into
// one error, or nil if there is none.
func (c *Catalog) Errors() error {
	hidden := c.verifier.hiddenTopics()
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(hidden)) {
		if _, known := c.Entry(name); !known {
			continue // the queue was deleted meanwhile
		}
		errs = append(errs, &HiddenError{Queue: name, Topic: hidden[name]})
	}
	return errors.Join(errs...)
}

// AnotherConsumerError means that a queue was created with a different default consumer.
// Only a gateway with that default consumer can serve it.
type AnotherConsumerError struct {
	Queue, Wanted, There string
}

func (e *AnotherConsumerError) Error() string {
	return fmt.Sprintf("queue %s has the consumer %s, and not %s: start the gateway with --consumer %s", e.Queue, e.There, e.Wanted, e.There)
}

// usesFormerConsumer reports whether a queue that lacks its consumer was created with the former default.
func (v *verifier) usesFormerConsumer(e replica.Entry, t *Ydb_Topic.DescribeTopicResult) bool {
	there := ydb.ConsumerOf(t, replica.FormerConsumer)
	usesDefault := e.Consumer == v.names.Consumer && e.Consumer != replica.FormerConsumer
	return usesDefault && there != nil && !ydb.Shared(there)
}
