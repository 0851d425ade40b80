package handler

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/api"
	"sqsgate/gateway/apierr"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/pending"
	"sqsgate/gateway/request"
	"sqsgate/gateway/sns"
	"sqsgate/gateway/sns/notification"
)

// Publish serves Publish. The message is one durable write to the topic, however many subscriptions it has.
//
// Limits: the topic's MaximumMessageSize, attributes included. Errors: InvalidParameter, ParameterValueInvalid,
// NotFound, Throttling (the message is not stored), ServiceUnavailable (the message may have been stored).
func (h *Handler) Publish(ctx context.Context, c *request.Call, r *sns.PublishRequest) (*api.SendResult, error) {
	if r.PhoneNumber != "" {
		return nil, sns.Invalid("PhoneNumber Reason: This server delivers only to SQS queues.")
	}
	q, err := h.publishTarget(ctx, c, cmp.Or(r.TopicARN, r.TargetARN))
	if err != nil {
		return nil, err
	}
	m, err := newPublication(c, q, &r.Entry)
	if err != nil {
		return nil, err
	}
	sent := c.Send(ctx, h.broker, q, []codec.Message{m})[0]
	if sent.Err != nil {
		return nil, h.recheckTopic(ctx, c, sent.Err)
	}
	c.Event.Messages = 1
	return &api.SendResult{ID: r.ID, MessageID: sent.MessageID, SequenceNumber: sent.SequenceNumber}, nil
}

// PublishBatch serves PublishBatch.
//
// Limits: 1-10 entries with a total size of up to the topic's MaximumMessageSize. As at AWS, an invalid entry fails
// the request, but an invalid subject fails only its entry. An entry that is throttled or unavailable can also fail the
// request, so that clients retry it (Call.SendBatch). Any other entry that cannot be stored fails alone, unless none is stored.
func (h *Handler) PublishBatch(ctx context.Context, c *request.Call, r *sns.PublishBatchRequest) (*api.SendMessageBatchResult, error) {
	q, err := h.publishTarget(ctx, c, r.TopicARN)
	if err != nil {
		return nil, err
	}
	if err := sns.CheckBatch(r.Entries, q.Rules.MaxBytes); err != nil {
		return nil, err
	}

	res := &api.SendMessageBatchResult{Successful: make([]api.SendResult, 0, len(r.Entries))}
	fail := func(id string, err error) {
		f := apierr.SNSFault(err, c.Action)
		senderFault := f.Sender && !apierr.IsThrottled(err)
		res.Failed = append(res.Failed, api.BatchError{ID: id, Code: f.Code, Message: f.Message, SenderFault: senderFault})
	}

	messages := make([]codec.Message, 0, len(r.Entries))
	ids := make([]string, 0, api.MaxBatchEntries) // of the messages' entries
	for i := range r.Entries {
		e := &r.Entries[i]
		m, err := newPublication(c, q, e)
		switch {
		case errors.Is(err, sns.ErrSubject):
			fail(e.ID, err)
		case err != nil:
			return nil, err
		default:
			messages = append(messages, m)
			ids = append(ids, e.ID)
		}
	}
	if len(messages) == 0 {
		return res, nil
	}

	sent, err := c.SendBatch(ctx, h.broker, q, messages, h.opts.RequestTimeout)
	if err != nil {
		return nil, err
	}

	for i, m := range sent {
		if m.Err != nil {
			fail(ids[i], m.Err)
			continue
		}
		res.Successful = append(res.Successful, api.SendResult{ID: ids[i], MessageID: m.MessageID, SequenceNumber: m.SequenceNumber})
	}
	if len(res.Successful) == 0 {
		return nil, h.recheckTopic(ctx, c, sent[0].Err)
	}
	c.Event.Messages = len(res.Successful)
	return res, nil
}

// newPublication validates an entry and builds its message.
func newPublication(c *request.Call, q *broker.Queue, e *sns.Entry) (codec.Message, error) {
	body, err := sns.CheckPublish(e, q.Rules)
	if err != nil {
		return codec.Message{}, err
	}
	m := codec.Message{Body: body, DelaySeconds: -1, GroupID: e.GroupID.Value, SenderID: c.Sender(), TraceHeader: c.TraceHeader()}
	m.Attributes = notification.WithSubject(request.CodecAttributes(e.Attributes), e.Subject.Value)
	if q.FIFO {
		m.DeduplicationID = request.DeduplicationID(e.DeduplicationID, e.Message)
	}
	return m, nil
}

// publishTarget returns the topic of a request.
func (h *Handler) publishTarget(ctx context.Context, c *request.Call, arn string) (*broker.Queue, error) {
	c.Need = pending.AllParts // A queue gets only the messages that are published after it is subscribed.
	name, err := h.topicName(ctx, c, "TopicArn", arn)
	if err != nil {
		return nil, err
	}
	wait := h.opts.Tracer.StartWait(ctx)
	q, err := h.broker.LookupTopic(ctx, name)
	request.EndLookup(wait, err)
	switch {
	case err != nil:
		return nil, err
	case q.Changefeed:
		return nil, sns.Invalid("TopicArn Reason: The topic is a changefeed, which only its table can write to.")
	}
	c.Event.Queue = q.Name                             // outages are tracked and logged by catalog entry
	return q, h.pending.Topic(name).Check(ctx, c.Need) // A reset may have replaced the topic during the lookup.
}

// recheckTopic rechecks the SNS topic of a publish that found its YDB topic missing. It returns other errors
// unchanged.
func (h *Handler) recheckTopic(ctx context.Context, c *request.Call, err error) error {
	if !broker.IsGone(err) {
		return err
	}
	return cmp.Or(h.topics.Check(ctx, c.Event.Topic), fmt.Errorf("%w: its YDB topic was missing and exists again", consumer.ErrUnavailable))
}
