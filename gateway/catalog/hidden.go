package catalog

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path"
	"slices"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/api"
)

// HiddenError means that a queue's topic is there, and this gateway may not describe it: its
// rights were taken away. The queue stays as it is and is served again with them.
type HiddenError struct {
	Queue, Topic string
}

func (e *HiddenError) Error() string {
	return fmt.Sprintf("queue %s: topic %s is there and may not be described: the gateway's user lacks rights on it", e.Queue, e.Topic)
}

// listed reports whether there is a topic at this path, by the listings of directories, which
// name what may not be described. A directory that cannot be listed is looked for the same
// way. A changefeed is named by the description of its table.
func (s server) listed(ctx context.Context, p string) (bool, error) {
	return s.listedAs(ctx, p, isTopic)
}

func isTopic(e *Ydb_Scheme.Entry) bool {
	return e.GetType() == Ydb_Scheme.Entry_TOPIC || e.GetType() == Ydb_Scheme.Entry_PERS_QUEUE_GROUP
}

func isDirectory(e *Ydb_Scheme.Entry) bool { return e.GetType() == Ydb_Scheme.Entry_DIRECTORY }

func isTable(e *Ydb_Scheme.Entry) bool { return e.GetType() == Ydb_Scheme.Entry_TABLE }

func mayHoldTopics(e *Ydb_Scheme.Entry) bool { return isDirectory(e) || isTable(e) }

// listedAs is listed for an entry of some kind.
func (s server) listedAs(ctx context.Context, p string, kind func(*Ydb_Scheme.Entry) bool) (bool, error) {
	dir := path.Dir(p)
	result, err := s.look(ctx, dir)
	if err != nil {
		return false, err
	}
	if isTable(result.GetSelf()) {
		return s.mayHaveChangefeed(ctx, p)
	}
	if result != nil {
		return slices.ContainsFunc(result.GetChildren(), func(child *Ydb_Scheme.Entry) bool {
			return child.GetName() == path.Base(p) && kind(child)
		}), nil
	}
	if dir == s.database || !within(dir, s.database) {
		return false, unavailable(fmt.Errorf("directory %s cannot be listed", dir))
	}
	return s.listedAs(ctx, dir, mayHoldTopics)
}

// noteHidden keeps which queues' topics are hidden, and logs each once.
func (c *Catalog) noteHidden(ctx context.Context, e entry, hidden bool) {
	c.mu.Lock()
	before := c.hidden[e.Name]
	if hidden {
		c.hidden[e.Name] = e.Topic
	} else {
		delete(c.hidden, e.Name)
	}
	c.mu.Unlock()
	switch {
	case hidden && before == "":
		c.logger.LogAttrs(ctx, slog.LevelError, "a queue is not served until its topic may be described again",
			slog.String("queue", e.Name), slog.String("topic", e.Topic))
	case !hidden && before != "":
		c.logger.LogAttrs(ctx, slog.LevelInfo, "topic may be described again", slog.String("queue", e.Name))
	}
}

// Troubles returns which queues' topics are hidden, nil if none is.
func (c *Catalog) Troubles() error {
	c.mu.RLock()
	defer c.mu.RUnlock()
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(c.hidden)) {
		if _, known := c.state.queues[name]; !known {
			continue // it was deleted meanwhile
		}
		errs = append(errs, &HiddenError{Queue: name, Topic: c.hidden[name]})
	}
	return errors.Join(errs...)
}

// formerConsumer is the consumer of queues without one in their name where nothing else is
// said, for the embedded server still.
const formerConsumer = api.DefaultConsumer

// AnotherConsumerError means that a queue was made while the gateway had another consumer
// for queues whose name has none. It is served by a gateway that has it again.
type AnotherConsumerError struct {
	Queue, Wanted, There string
}

func (e *AnotherConsumerError) Error() string {
	return fmt.Sprintf("queue %s has the consumer %s, and not %s: start the gateway with --consumer %s", e.Queue, e.There, e.Wanted, e.There)
}

// madeWithAnother reports whether a queue without its consumer was made with the former
// default one.
func (c *Catalog) madeWithAnother(e entry, t *Ydb_Topic.DescribeTopicResult) bool {
	there := consumerOf(t, formerConsumer)
	return e.Consumer == c.opts.Consumer && e.Consumer != formerConsumer && there != nil && !shared(there)
}
