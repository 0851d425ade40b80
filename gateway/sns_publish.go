package gateway

import (
	"cmp"
	"context"
	"fmt"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/api"
	"sqsgate/internal/sns"
	"sqsgate/internal/sns/notification"
	"sqsgate/internal/sns/topics"
)

// publish serves Publish. The message is one durable write to the topic, however many subscriptions it has.
//
// Limits: the topic's MaximumMessageSize, attributes included. Errors: InvalidParameter,
// ParameterValueInvalid, NotFound, Throttling (the message is not stored), ServiceUnavailable (it may be).
func (s *Server) publish(ctx context.Context, c *call, r *sns.PublishRequest) (*api.SendResult, error) {
	if r.PhoneNumber != "" {
		return nil, sns.Invalid("PhoneNumber Reason: This server delivers only to SQS queues.")
	}
	q, err := s.publishTarget(ctx, c, cmp.Or(r.TopicARN, r.TargetARN))
	if err != nil {
		return nil, err
	}
	out := make([]outgoing, 1)
	if out[0], err = newPublication(c, q, &r.Entry); err != nil {
		return nil, err
	}
	s.send(ctx, c, q, out)
	if out[0].err != nil {
		return nil, s.recheckTopic(ctx, c, out[0].err)
	}
	c.event.messages = 1
	return &out[0].result, nil
}

// publishBatch serves PublishBatch.
//
// Limits: 1-10 entries with a total size of up to the topic's MaximumMessageSize. As at AWS, an
// invalid entry fails the request. An entry that cannot be stored fails alone, unless every entry
// fails: then the request does, so that clients retry it.
func (s *Server) publishBatch(ctx context.Context, c *call, r *sns.PublishBatchRequest) (*api.SendMessageBatchResult, error) {
	q, err := s.publishTarget(ctx, c, r.TopicARN)
	if err != nil {
		return nil, err
	}
	if err := sns.CheckBatch(r.Entries, q.rules.MaxBytes); err != nil {
		return nil, err
	}
	out := make([]outgoing, len(r.Entries))
	for i := range r.Entries {
		if out[i], err = newPublication(c, q, &r.Entries[i]); err != nil {
			return nil, err
		}
	}
	s.send(ctx, c, q, out)
	res := &api.SendMessageBatchResult{Successful: make([]api.SendResult, 0, len(out))}
	for i := range out {
		if out[i].err == nil {
			res.Successful = append(res.Successful, out[i].result)
			continue
		}
		f := snsFault(out[i].err, c.event.action)
		res.Failed = append(res.Failed, api.BatchError{ID: r.Entries[i].ID, Code: f.Code, Message: f.Message, SenderFault: f.Sender})
	}
	if len(res.Successful) == 0 {
		return nil, s.recheckTopic(ctx, c, out[0].err)
	}
	c.event.messages = len(res.Successful)
	return res, nil
}

// newPublication validates an entry and builds its message.
func newPublication(c *call, q *queue, e *sns.Entry) (outgoing, error) {
	body, err := sns.CheckPublish(e, q.rules)
	if err != nil {
		return outgoing{}, err
	}
	m := codec.Message{Body: body, DelaySeconds: -1, GroupID: e.GroupID.Value, SenderID: c.sender(), TraceHeader: c.traceHeader()}
	m.Attributes = notification.WithSubject(codecAttributes(e.Attributes), e.Subject.Value)
	if q.FIFO {
		m.DeduplicationID = deduplicationID(e.DeduplicationID, e.Message)
	}
	return outgoing{message: m, result: api.SendResult{ID: e.ID}}, nil
}

// publishTarget returns the topic of a request in the form that the send path takes.
func (s *Server) publishTarget(ctx context.Context, c *call, arn string) (*queue, error) {
	name, err := s.topicName(c, "TopicArn", arn)
	if err != nil {
		return nil, err
	}
	wait := s.startWait(ctx)
	q, err := s.topicQueue(ctx, name)
	wait.endLookup(err)
	switch {
	case err != nil:
		return nil, err
	case q.Changefeed:
		return nil, sns.Invalid("TopicArn Reason: The topic is a changefeed, which only its table can write to.")
	}
	c.event.queue = q.Name // outages are tracked and logged by catalog entry
	return q, nil
}

// topicQueue returns an SNS topic in the form that the send path takes.
func (s *Server) topicQueue(ctx context.Context, name string) (*queue, error) {
	t, err := s.topics.Topic(ctx, name)
	if err != nil {
		return nil, err
	}
	if q := s.queues.cached(t.Entry.Name, &t.Entry); q != nil {
		return q, nil
	}
	settings := sns.TopicSettingsOf(t.Attributes)
	q := &queue{Queue: t.Entry, spec: t.Spec(), rules: api.SendRules{FIFO: t.FIFO, ContentBased: settings.ContentBased, MaxBytes: settings.MaxBytes}}
	q.key = q.spec.Key()
	s.queues.remember(q.Name, q)
	return q, nil
}

// queueOrTopic returns the queue, SNS topic or subscription that a forwarded operation names.
func (s *Server) queueOrTopic(ctx context.Context, name string) (*queue, error) {
	if topic, ok := topics.NameOf(name); ok {
		return s.topicQueue(ctx, topic)
	}
	if found, spec, ok := s.topics.SubscriptionEntry(name); ok {
		return &queue{Queue: found, spec: spec, key: spec.Key()}, nil
	}
	return s.queues.get(ctx, name)
}

// recheckTopic is recheckQueue for the topic of a publish.
func (s *Server) recheckTopic(ctx context.Context, c *call, err error) error {
	if !isGone(err) {
		return err
	}
	return cmp.Or(s.topics.Check(ctx, c.event.topic), fmt.Errorf("%w: its YDB topic was missing and exists again", consumer.ErrUnavailable))
}
