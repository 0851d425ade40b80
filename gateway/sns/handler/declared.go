package handler

import (
	"context"
	"errors"

	"sqsgate/gateway/catalog"
	"sqsgate/gateway/request"
	"sqsgate/gateway/sns"
	"sqsgate/gateway/sns/declared"
)

// SubscribeDeclared checks the targets of a subscription, and creates it unless it exists.
func (h *Handler) SubscribeDeclared(ctx context.Context, topic string, d *declared.Subscription) (created bool, err error) {
	c := request.ByServer()
	if err := h.checkDeliveryTarget(c, topic, d.Queue); err != nil {
		return false, err
	}
	stored, err := h.checkSubscription(c, topic, d.Queue, d.Attributes, nil)
	if err != nil {
		return false, err
	}
	for _, name := range []string{d.Queue, h.broker.NameOfARN(sns.DeadLetterARN(stored))} {
		if err := h.requireQueue(ctx, name); err != nil {
			return false, err
		}
	}

	stored[sns.AttrEndpoint] = h.broker.ARN(d.Queue)
	stored[sns.AttrPrincipal] = h.guard.CallerARN(c.Auth())
	_, created, err = h.topics.Subscribe(ctx, topic, d.Queue, stored)
	return created, err
}

// CheckDeclaredDeadLetters checks the dead-letter queue, if any, in the declared attributes of an existing subscription.
func (h *Handler) CheckDeclaredDeadLetters(ctx context.Context, topic, queue string, attributes map[string]string) error {
	target := sns.DeadLetterARN(attributes)
	if target == "" {
		return nil
	}
	if _, err := h.checkSubscription(request.ByServer(), topic, queue, attributes, nil); err != nil {
		return err
	}
	return h.requireQueue(ctx, h.broker.NameOfARN(target))
}

// requireQueue fails if a name is given and no queue has it. Subscribe accepts the name of a missing queue, but in a
// configuration file it is most likely a typing error that would lose every message.
func (h *Handler) requireQueue(ctx context.Context, name string) error {
	if name == "" {
		return nil
	}
	_, err := h.opts.LookupQueue(ctx, request.ByServer(), name)
	if errors.Is(err, catalog.ErrNotFound) {
		return declared.MissingQueue(name)
	}
	return err
}
