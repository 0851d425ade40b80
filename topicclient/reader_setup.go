package topicclient

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"sqsgate/internal/retry"
	topicapi "sqsgate/internal/ydb"
)

// alterRetries limits the repetitions of AlterTopic calls, each of which can count against the quota of schema operations.
const alterRetries = 8

// consumerSetup makes a topic fit the options of a Reader.
type consumerSetup struct {
	opts  *ReaderOptions
	topic string // absolute
	// triedAvailability means that the server has accepted an availability period. If the topic shows none, it was ignored.
	triedAvailability bool
	// added means that this setup has added the consumer.
	added bool
}

// run returns once the topic has the consumer and keeps its messages for long enough. Other Readers and gateways may
// alter the topic at the same time, so each step is planned from a new description.
func (s *consumerSetup) run(ctx context.Context) error {
	topics := topicapi.Borrow(s.opts.Driver).Topics()
	var previous *Ydb_Topic.AlterTopicRequest
	var alterErr error
	for attempt := 0; ; attempt++ {
		described, err := topicapi.DescribeSettings(ctx, topics, s.topic)
		if err != nil {
			return err
		}
		change, err := s.nextChange(described)
		if err != nil || change == nil {
			return err
		}

		lostRace := topicapi.Conflict(alterErr) || topicapi.Retryable(alterErr)
		refused := alterErr != nil && !lostRace && proto.Equal(change, previous)
		if refused || attempt > alterRetries {
			return s.explain(change, alterErr)
		}

		previous = change
		_, alterErr = topicapi.AlterTopic(ctx, topics, change)
		if alterErr == nil {
			s.triedAvailability = true // The first change sets one.
			s.added = s.added || len(change.GetAddConsumers()) > 0
		} else if topicapi.Conflict(alterErr) || topicapi.Retryable(alterErr) {
			retry.Backoff{First: 250 * time.Millisecond, Last: 4 * time.Second}.Wait(ctx, attempt) // The next call reports the end of ctx.
		}
	}
}

// nextChange returns the request that the topic needs next, or nil.
func (s *consumerSetup) nextChange(topic *Ydb_Topic.DescribeTopicResult) (*Ydb_Topic.AlterTopicRequest, error) {
	name, keep := s.opts.Consumer, s.opts.KeepUnread
	period := durationpb.New(keep)
	if period.GetNanos() > 0 { // YDB drops the fraction of a second.
		period = &durationpb.Duration{Seconds: period.GetSeconds() + 1}
	}
	consumer := topicapi.ConsumerOf(topic, name)
	availability := consumer.GetAvailabilityPeriod().AsDuration()
	// A gateway may shorten the topic's retention if the consumer has an availability period, so only that counts then.
	keepsEnough := topicapi.KeptUnread(topic, name) >= keep && (availability == 0 || availability >= keep || consumer.GetImportant())

	change := &Ydb_Topic.AlterTopicRequest{Path: s.topic}
	switch {
	case consumer == nil && !s.opts.AddConsumer:
		return nil, fmt.Errorf("the topic has no consumer %q; add it, or set ReaderOptions.AddConsumer", name)
	case consumer == nil:
		added := &Ydb_Topic.Consumer{
			Name: name, AvailabilityPeriod: period, Attributes: topicapi.ReaderMark(), ReadFrom: &timestamppb.Timestamp{Seconds: s.opts.StartAt.Unix()},
		}
		if topicapi.ReadFrom(added).IsZero() { // StartAt is not set, or so early that it would count as a mark.
			added.ReadFrom = nil
		}
		change.AddConsumers = []*Ydb_Topic.Consumer{added}
	case topicapi.IsQueueConsumer(consumer):
		return nil, queueConsumerError(name)
	case keepsEnough:
		return nil, nil
	case !s.triedAvailability || topicapi.SupportsAvailability(topic):
		set := &Ydb_Topic.AlterConsumer_SetAvailabilityPeriod{SetAvailabilityPeriod: period}
		change.AlterConsumers = []*Ydb_Topic.AlterConsumer{{Name: name, AvailabilityPeriodAction: set}}
	case topic.GetRetentionStorageMb() > 0:
		return nil, fmt.Errorf("cannot keep unread messages for %v, because the topic removes messages by size, and this version of YDB has no availability periods; "+
			"to accept that, read without AddConsumer and KeepUnread", keep)
	default:
		change.SetRetentionPeriod = period
	}
	return change, nil
}

// explain returns the error for a change that has failed. cause is nil if others have undone it again and again.
func (s *consumerSetup) explain(change *Ydb_Topic.AlterTopicRequest, cause error) error {
	cause = cmp.Or(cause, topicapi.ErrUnconfirmed)
	if len(change.GetAddConsumers()) > 0 {
		return fmt.Errorf("adding the consumer %q: %w", s.opts.Consumer, cause)
	}
	return fmt.Errorf("cannot keep unread messages for %v; set a shorter ReaderOptions.KeepUnread, or raise the topic's retention: %w", s.opts.KeepUnread, cause)
}
