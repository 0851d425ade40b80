package topics

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns"
	"sqsgate/internal/retry"
	"sqsgate/internal/sns/entry"
)

// An SNS topic with the YdbTopic attribute publishes every message that is sent to a queue on that YDB
// topic. Subscriptions of such topics could therefore form a loop that passes a message around forever.
// Other SNS topics get no messages from queues, so they cannot be part of a loop.

// recheckGrace is how long a change that could form a loop may continue after its request has ended.
const recheckGrace = 2 * time.Second

// lockTargets keeps this gateway from concurrently adding subscriptions that form a loop together. Between gateways,
// recheckTargets does that. Make the change with the returned context, which outlasts ctx by recheckGrace. The change is
// then rechecked even if the request has timed out, or its client has disconnected.
func (s *Service) lockTargets(ctx context.Context, topic string) (_ context.Context, unlock func(), err error) {
	t, err := s.Topic(ctx, topic)
	if err != nil || t.Attributes[sns.AttrYdbTopic] == "" {
		return ctx, func() {}, err
	}
	if err := s.targets.Acquire(ctx, 1); err != nil {
		return nil, nil, fmt.Errorf("%w: %w", catalog.ErrUnavailable, err)
	}

	longer, release := context.WithCancel(context.WithoutCancel(ctx))
	unregister := context.AfterFunc(ctx, func() {
		retry.Wait(longer, recheckGrace, nil)
		release()
	})
	return longer, func() {
		unregister()
		release()
		s.targets.Release(1)
	}, nil
}

// checkTargets is like checkLoop, and also rejects an impossible name of the dead-letter queue.
func (s *Service) checkTargets(ctx context.Context, topic, queue string, attributes map[string]string) error {
	if deadLetters := s.deadLetterQueue(attributes); deadLetters != "" {
		if _, err := s.opts.Catalog.Get(ctx, deadLetters); errors.Is(err, catalog.ErrInvalidName) {
			return fmt.Errorf("%w: RedrivePolicy: no queue can have the name %s", catalog.ErrRejected, deadLetters)
		}
	}
	return s.checkLoop(ctx, topic, queue, attributes)
}

// checkLoop rejects a subscription whose queue or dead-letter queue would feed messages back into the SNS topic.
// Neither queue has to exist. The caller must have called lockTargets.
func (s *Service) checkLoop(ctx context.Context, topic, queue string, attributes map[string]string) error {
	t, err := s.Topic(ctx, topic)
	source := t.Attributes[sns.AttrYdbTopic]
	if err != nil || source == "" {
		return err
	}
	if err := s.entries.CatchUp(ctx); err != nil {
		return err
	}
	for _, name := range []string{queue, s.deadLetterQueue(attributes)} {
		if name != "" && s.feeds(name, source) {
			return LoopError(name)
		}
	}
	return nil
}

// recheckTargets checks the queues of a subscription that has just been stored, and calls undo if they are rejected. If
// concurrent calls conflict, at least the later one sees both changes.
func (s *Service) recheckTargets(ctx context.Context, stored *catalog.Queue, undo func() error) error {
	sub := subscriptionOf(*stored)
	err := cmp.Or(s.checkLoop(ctx, sub.Topic, sub.Queue, sub.Attributes), s.checkSharedTopics(sub.Topic, sub.Queue, sub.Attributes))
	if err != nil {
		return cmp.Or(undo(), err)
	}
	return nil
}

// restoreRedrivePolicy replaces a subscription's rejected RedrivePolicy with the one that it had before. Another call may
// have relied on the absence of that policy meanwhile. If so, the subscription is left without one.
func (s *Service) restoreRedrivePolicy(ctx context.Context, before *catalog.Queue, rejected string) error {
	previous := before.Attributes[sns.AttrRedrivePolicy]
	if previous == rejected {
		return nil
	}
	q, err := s.replaceRedrivePolicy(ctx, before, rejected, previous)
	if err != nil || previous == "" {
		return err
	}

	return s.recheckTargets(ctx, &q, func() error {
		_, err := s.replaceRedrivePolicy(ctx, before, previous, "")
		return err
	})
}

// replaceRedrivePolicy changes a subscription's RedrivePolicy, unless another call has changed it first.
func (s *Service) replaceRedrivePolicy(ctx context.Context, sub *catalog.Queue, from, to string) (catalog.Queue, error) {
	return s.opts.Catalog.Update(ctx, sub.Name, func(q catalog.Queue) (catalog.Edit, error) {
		if q.Incarnation != sub.Incarnation || q.Attributes[sns.AttrRedrivePolicy] != from {
			return catalog.Edit{}, nil
		}
		return catalog.Edit{Set: map[string]string{sns.AttrRedrivePolicy: to}, DependsOn: []string{sns.AttrRedrivePolicy}}, nil
	})
}

// LoopError returns the error for subscribing a queue whose messages would be published to the same SNS topic again.
func LoopError(queue string) error {
	return fmt.Errorf("%w: the messages of queue %s are published to this topic, so every delivery would be published again", catalog.ErrRejected, queue)
}

// feeds reports whether a message sent to a queue can reach the given YDB topic, directly or through SNS subscriptions.
// The path is relative to the queues' root directory.
func (s *Service) feeds(queue, path string) bool {
	topicsOn := make(map[string][]string) // by path
	for _, q := range s.entries.List(entry.Topics, "", math.MaxInt) {
		if source := q.Attributes[sns.AttrYdbTopic]; source != "" {
			topicsOn[source] = append(topicsOn[source], topicOf(q).Name)
		}
	}
	for queues := []string{queue}; len(queues) > 0; queues = queues[1:] {
		reached := pathOf(queues[0])
		if reached == path {
			return true
		}
		for _, topic := range topicsOn[reached] {
			for _, q := range s.subscriptionEntries(topic) {
				queues = append(queues, subscriptionOf(q).Queue, s.deadLetterQueue(q.Attributes))
			}
		}
		delete(topicsOn, reached) // each topic is visited once
	}
	return false
}

// deadLetterQueue returns the name of the queue in a subscription's RedrivePolicy, or "".
func (s *Service) deadLetterQueue(attributes map[string]string) string {
	if attributes[sns.AttrRedrivePolicy] == "" {
		return ""
	}
	return s.opts.QueueName(sns.DeadLetterARN(attributes))
}

// DeadLetterSources maps each dead-letter queue to the subscriptions that use it. entry.Split divides a subscription's
// name into its topic and queue.
func (s *Service) DeadLetterSources() map[string][]string {
	sources := make(map[string][]string)
	targets := make(map[string]string)
	for q := range s.entries.Subscriptions(entry.Subscriptions) {
		if policy := q.Attributes[sns.AttrRedrivePolicy]; policy != "" {
			if targets[policy] == "" { // Many subscriptions share a policy, so each is parsed once.
				targets[policy] = s.deadLetterQueue(q.Attributes)
			}
			sources[targets[policy]] = append(sources[targets[policy]], q.Name)
		}
	}
	return sources
}

// checkSharedTopics keeps an SNS topic from delivering to two different queues on one YDB topic, because each
// queue would also receive the other's messages. It checks a subscription's queue and dead-letter queue against
// the catalog entries in memory.
func (s *Service) checkSharedTopics(topic, queue string, attributes map[string]string) error {
	own := []string{queue, s.deadLetterQueue(attributes)}
	for _, name := range own {
		if name == "" {
			continue
		}
		others := s.index.targetsOn(route{topic: topic, path: pathOf(name)}, entry.Subscription(topic, queue))
		for _, other := range slices.Concat(own, others) {
			if pathOf(name) == pathOf(other) && !s.entries.SameQueue(name, other) {
				return fmt.Errorf("%w: the queues %s and %s share a YDB topic, so each would also receive the deliveries of the other", catalog.ErrRejected, name, other)
			}
		}
	}
	return nil
}

// pathOf returns the topic part of a queue name of the form "topic@consumer".
func pathOf(queue string) string {
	path, _, _ := strings.Cut(queue, "@")
	return path
}
