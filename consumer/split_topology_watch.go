package consumer

import (
	"context"
	"errors"
	"maps"
	"time"

	"sqsgate/consumer/internal/topology"
	"sqsgate/internal/ydb"
)

// pollInterval is how often the topic of a queue in use is checked for changes.
const pollInterval = 15 * time.Second

// loadFirstTopology describes the topic, and verifies that this process may serve it.
func (s *session) loadFirstTopology(ctx context.Context) error {
	d, err := s.client.describe(ctx)
	if err != nil {
		return err
	}
	if err := checkIdentity(s.spec.TopicCreated, d.Topic); err != nil {
		return err
	}
	s.described = len(d.Partitions)
	s.topicID = ydb.TopicID(d.Topic.GetSelf())
	partitions := topologyOf(d)
	if err := s.ownership.checkReaders(partitions); err != nil {
		return err
	}
	s.setTopology(partitions)
	return nil
}

func (s *session) loadTopology(ctx context.Context) error {
	d, err := s.client.describe(ctx)
	if err != nil {
		return err
	}
	if err := checkIdentity(s.topicID, d.Topic); err != nil {
		return err
	}
	partitions := topologyOf(d)
	if err := s.ownership.checkStandby(partitions); err != nil {
		return err
	}
	s.setTopology(partitions)
	s.reportAdded(d)
	return nil
}

// reportAdded calls Options.GroupsMoved if the topic's metadata shows that partitions were added without a split.
func (s *session) reportAdded(d *ydb.Description) {
	total := len(d.Partitions)
	added := total > s.described
	s.described = total

	if added && s.spec.FIFO && s.groupsMoved != nil && !ydb.AutoPartitioned(d.Topic) {
		s.spawn(func(ctx context.Context) { s.groupsMoved(ctx, s.spec.Topic, total) })
	}
}

// setTopology distributes a new partition list. assignment.update comes last, because it lets partitions open and sends proceed.
func (s *session) setTopology(partitions topology.Map) {
	s.committer.SetTopology(maps.Clone(partitions))
	s.watermarks.expect(partitions, s.spec.FIFO)
	s.assignment.update(partitions)
}

func (s *session) refreshTopology() { s.refreshes.Wake() }

// updateTopology refreshes the queue's partitions when they may have changed: a partition has ended, a message was written
// to one that is not known, or a poll has found a change. It ends the session if the queue is gone.
func (s *session) updateTopology(ctx context.Context) {
	if ctx.Err() != nil {
		return
	}
	s.mu.Lock()
	waiters := s.refreshWaiters
	s.refreshWaiters = nil
	s.mu.Unlock()
	err := s.loadTopology(ctx)
	if err == nil {
		s.startOwners(ctx)
	}
	if isGone(err) || errors.Is(err, errStandby) {
		s.end(err)
	}
	for _, result := range waiters {
		result <- err
	}
	if err == nil && !s.assignment.lacksSplit() {
		s.refreshRetries.Succeeded()
		return
	}
	if s.refreshRetries.Failed(ctx, err, nil) {
		s.refreshTopology()
	}
}

// refresh waits for a topology refresh that begins after the call. A refresh costs O(partitions), so
// concurrent calls, such as those of partitions being opened, share one.
func (s *session) refresh(ctx context.Context) error {
	result := make(chan error, 1)
	s.mu.Lock()
	s.refreshWaiters = append(s.refreshWaiters, result)
	s.mu.Unlock()
	s.refreshTopology()
	select {
	case err := <-result:
		return err
	case <-s.ended:
		return ErrUnavailable
	case <-ctx.Done():
		return ctx.Err()
	}
}

// poll requests a refresh if the topic or its consumer has changed. Polling is needed because read sessions do not
// announce added partitions, and report a split only at the end of the backlog. The poll asks for no statistics, so YDB
// need not contact the partitions' tablets.
func (s *session) poll(ctx context.Context) {
	d, err := s.client.describeLayout(ctx)
	if err != nil && !isGone(err) {
		return // Failing requests reveal an outage, and the next poll follows soon.
	}
	same := err == nil && checkIdentity(s.topicID, d.Topic) == nil && ydb.ConsumerOf(d.Topic, s.spec.Consumer) != nil
	if !same || !s.assignment.knows(d.Partitions) {
		s.refreshTopology()
	}
}

// checkTopic verifies that the topic is still the one that the session began with, and that no reader has
// replaced the consumer.
func (s *session) checkTopic(ctx context.Context) error {
	topic, err := ydb.DescribeSettings(ctx, s.client.topics, s.spec.Topic)
	if err != nil {
		return err
	}
	if err := checkIdentity(s.topicID, topic); err != nil {
		return err
	}
	return s.client.checkConsumer(topic)
}
