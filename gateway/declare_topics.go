package gateway

import (
	"context"
	"errors"
	"fmt"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/internal/sns/topics"
	"sqsgate/gateway/sns"
	"sqsgate/gateway/sns/declared"
)

// DeclareTopics is [Server.Declare] for SNS topics and their subscriptions. The queues that they
// name must exist. It is meant for the sqsgate command, and its argument has an internal type.
func (s *Server) DeclareTopics(ctx context.Context, all []declared.Topic) error {
	if err := declared.Check(all); err != nil || len(all) == 0 {
		return err
	}
	defer s.broker.BroadcastCatalog(ctx)
	for _, t := range all {
		err := s.sns.declareTopic(ctx, &t)
		for i := 0; err == nil && i < len(t.Subscriptions); i++ {
			if err = s.sns.declareSubscription(ctx, t.Name, &t.Subscriptions[i]); err != nil {
				err = t.Subscriptions[i].Wrap(err)
			}
		}
		if err == nil {
			continue
		}
		if _, invalid := errors.AsType[*sns.Error](err); !invalid && isTransient(err) {
			return fmt.Errorf("declaring topic %s: %w", t.Name, err)
		}
		return &declared.Error{Topic: t.Name, Err: err}
	}
	return nil
}

func (h *snsHandler) declareTopic(ctx context.Context, d *declared.Topic) error {
	ctx, cancel := context.WithTimeout(ctx, h.opts.RequestTimeout)
	defer cancel()

	set := d.Request().Attributes
	stored, err := sns.CheckNewTopic(d.Name, set)
	if err != nil {
		return err
	}
	if err := h.guard.policies.check(sns.Service, d.Name, stored[sns.AttrPolicy]); err != nil {
		return err
	}

	t, created, err := h.topics.CreateTopic(ctx, d.Name, sns.IsFIFO(d.Name), stored, d.Tags)
	if err != nil || created {
		return err
	}

	// The topic exists. The attributes that are fixed at its creation are left out of the update.
	for _, name := range []string{sns.AttrYdbTopic, api.AttrDefaultGroup} {
		fixed := api.QueueValue(t.Attributes, name)
		if _, listed := set[name]; listed && api.QueueValue(set, name) != fixed {
			return sns.Invalid("%s: the topic exists with the value %q, which cannot be changed.", name, fixed)
		}
		delete(set, name)
	}
	delete(set, sns.AttrFifoTopic)

	if err := sns.CheckTags(d.Tags, t.Tags); err != nil {
		return err
	}
	if changed := differing(d.Tags, t.Tags); len(changed) > 0 {
		if err := h.topics.TagTopic(ctx, d.Name, changed, nil); err != nil {
			return err
		}
	}

	// A trial on the known attributes avoids an update that would change nothing.
	update := func(t topics.Topic) (map[string]string, error) {
		stored, err := sns.CheckTopicAttributes(d.Name, set, t.Attributes)
		return attributeChanges(set, stored, t.Attributes), err
	}
	if changes, err := update(t); err != nil || len(changes) == 0 {
		return err
	}
	_, err = h.topics.UpdateTopic(ctx, d.Name, update)
	return err
}

// declareSubscription sets all attributes in one step, because a policy may be valid only with its scope.
func (h *snsHandler) declareSubscription(ctx context.Context, topic string, d *declared.Subscription) error {
	ctx, cancel := context.WithTimeout(ctx, h.opts.RequestTimeout)
	defer cancel()
	if err := h.checkDeliveryTarget(nil, topic, d.Queue); err != nil {
		return err
	}
	stored, err := h.checkSubscription(nil, topic, d.Queue, d.Attributes, nil)
	if err != nil {
		return err
	}
	for _, name := range []string{d.Queue, h.broker.NameOfARN(sns.DeadLetterARN(stored))} {
		if err := h.requireQueue(ctx, name); err != nil {
			return err
		}
	}
	stored[sns.AttrEndpoint] = h.broker.ARN(d.Queue)
	stored[sns.AttrPrincipal] = h.opts.callerARN(nil)
	sub, created, err := h.topics.Subscribe(ctx, topic, d.Queue, stored)
	if err != nil || created {
		return err
	}
	update := func(sub topics.Subscription) (map[string]string, error) {
		stored, err := h.checkSubscription(nil, topic, d.Queue, d.Attributes, sub.Attributes)
		return attributeChanges(d.Attributes, stored, sub.Attributes), err
	}
	if changes, err := update(sub); err != nil || len(changes) == 0 {
		return err
	}
	_, err = h.topics.UpdateSubscription(ctx, topic, sub.ID, update)
	return err
}

// requireQueue fails if a name is given and no queue has it. Subscribe accepts such a name, but in
// a file it is most likely a typing error that would lose every message.
func (h *snsHandler) requireQueue(ctx context.Context, name string) error {
	if name == "" {
		return nil
	}
	_, err := h.lookup(ctx, nil, name)
	if errors.Is(err, catalog.ErrNotFound) {
		return sns.Errorf(sns.NotFound, "the queue %q does not exist: declare it under queues", name)
	}
	return err
}

// attributeChanges returns the listed attributes whose stored value differs from the current one.
// An empty value removes an attribute.
func attributeChanges(listed, stored, current map[string]string) map[string]string {
	changes := map[string]string{}
	for name := range listed {
		if stored[name] != current[name] {
			changes[name] = stored[name]
		}
	}
	return changes
}
