package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"sqsgate/cmd/internal/migrate"
	"sqsgate/gateway/api"
)

// errUnmovable marks a queue whose messages would not arrive as they are, or not only in that queue.
var errUnmovable = errors.New("its messages stay at the source")

// checkMovable returns errUnmovable with the reason, if there is one, and sets m.maxBytes. It receives no message.
func (m *move) checkMovable(ctx context.Context, out io.Writer) error {
	attributes, err := m.target.settings(ctx, m.target.urls[m.name])
	if err != nil {
		return err
	}
	if m.target.kind == sqsgateServer {
		m.maxBytes, _ = strconv.Atoi(attributes[api.AttrMaximumMessageSize]) // 0 if it is missing
	}

	if migrate.IsReceiveOnly(m.name, attributes) {
		return fmt.Errorf("%w, because the target's queue only receives", errUnmovable)
	}
	if migrate.IsFIFO(m.name, attributes) != m.fifo {
		return fmt.Errorf("%w, because it is a FIFO queue there, but a standard queue at the target", errUnmovable)
	}

	if topic, _ := api.SplitName(m.name); m.published[topic] {
		return fmt.Errorf("%w, because an SNS topic of the target would publish them again; create that topic after the move", errUnmovable)
	}

	// The source's other queues matter too: if they are imported later, they start at the topic's oldest message.
	if err := m.source.checkUnshared(ctx, m.name, "source", out); err != nil {
		return err
	}
	return m.target.checkUnshared(ctx, m.name, "target", out)
}

// checkUnshared returns errUnmovable if a queue's topic has other queues. role names the endpoint in messages.
func (e *endpoint) checkUnshared(ctx context.Context, name, role string, out io.Writer) error {
	topic, _ := api.SplitName(name)
	listed, _, err := e.listQueues(ctx, topic)
	if isDenial(err) {
		// A move does not require this right, and a line that cannot be written must not stop it.
		_, _ = fmt.Fprintf(out, "note: queue %q: the %s denies ListQueues, so other queues of its topic are not detected\n", name, role)
		return nil
	}
	if err != nil {
		return fmt.Errorf("listing the queues of its topic at the %s: %w", role, err)
	}

	own := topicOfURL(*e.urls[name])
	sharing := slices.DeleteFunc(listed, func(queueURL string) bool { return topicOfURL(queueURL) != own })
	slices.Sort(sharing)
	sharing = slices.Compact(sharing)

	if count := len(sharing); count > 1 {
		return fmt.Errorf("%w, because %d queues share the topic %s at the %s, and each would get every moved message", errUnmovable, count, topic, role)
	}
	return nil
}

// topicOfURL returns a text that is equal for those queues of one server that share a topic.
func topicOfURL(queueURL string) string {
	if q, ok := migrate.NativeQueue(queueURL); ok {
		return q.Topic
	}
	if topic, consumer, _ := strings.CutLast(queueURL, "@"); !strings.Contains(consumer, "/") {
		return topic
	}
	return queueURL
}

// checkLeftOut returns an error for each queue that has messages, but is not in the plan.
func (e *endpoint) checkLeftOut(ctx context.Context, plan *migrate.Plan) error {
	var errs []error
	for _, name := range e.names() {
		if plan.Find(name) == nil && !e.isEmpty(ctx, name) {
			errs = append(errs, fmt.Errorf("queue %q: %w, because the queue is left out", name, errUnmovable))
		}
	}
	return errors.Join(errs...)
}

// isEmpty reports whether a queue is known to have no messages.
func (e *endpoint) isEmpty(ctx context.Context, name string) bool {
	attributes, err := e.attributes(ctx, e.urls[name])
	if err != nil {
		return false
	}

	counts := []string{attributes[api.AttrVisible], attributes[api.AttrNotVisible], attributes[api.AttrDelayed]}
	return slices.Equal(counts, []string{"0", "0", "0"})
}

var errInMemory = errors.New("nothing was moved, because the target keeps its data in memory, and would lose the messages when it stops; " +
	"start it without --in-memory, or add --allow-in-memory")

// checkDurable returns errInMemory if the target says that it keeps its data in memory. Any of its queues can say so.
func (e *endpoint) checkDurable(ctx context.Context) error {
	if e.kind == otherServer {
		return nil
	}

	var defined *api.Definition
	var err error
	for _, name := range e.names() {
		if defined, err = e.reportedDefinition(ctx, e.urls[name]); !isDenial(err) { // A queue's policy may deny it.
			break
		}
	}

	switch {
	case err != nil:
		return fmt.Errorf("nothing was moved, because the target did not say whether it keeps its data in memory: %w", err)
	case defined.InMemory:
		return errInMemory
	}
	return nil
}
