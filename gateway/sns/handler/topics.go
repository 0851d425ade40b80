package handler

import (
	"cmp"
	"context"
	"errors"
	"math"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/pending"
	"sqsgate/gateway/request"
	"sqsgate/gateway/sns"
	"sqsgate/gateway/sns/topics"
)

// CreateTopic serves CreateTopic and returns the ARN.
//
// It also succeeds for an existing topic if the attributes and tags in the request match the
// topic's. Errors: InvalidParameter, TagLimitExceeded, TopicLimitExceeded.
func (h *Handler) CreateTopic(ctx context.Context, c *request.Call, r *sns.CreateTopicRequest) (*string, error) {
	stored, err := sns.CheckNewTopic(r.Name, r.Attributes)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(h.mayCreateTopic(c, r), sns.CheckTags(r.Tags, nil)); err != nil {
		return nil, err
	}
	if err := h.guard.Policies.Check(sns.Service, r.Name, stored[sns.AttrPolicy]); err != nil {
		return nil, err
	}
	if r.DataProtectionPolicy != "" {
		return nil, sns.Invalid("DataProtectionPolicy Reason: This server has no message data protection.")
	}
	if err := h.pending.Topic(r.Name).Check(ctx, pending.Existence); err != nil {
		return nil, err
	}
	done, err := h.guard.ReserveTopic(ctx, c.Auth(), r.Name, "")
	if err != nil {
		return nil, err
	}
	defer done()
	t, created, err := h.topics.CreateTopic(ctx, r.Name, sns.IsFIFO(r.Name), stored, r.Tags)
	if err != nil {
		return nil, err
	}
	described := h.describeTopic(&t)
	if created {
		h.guard.Policies.WarnOfTopic(&t.Entry)
	} else {
		err = described.CheckRepeat(r, stored)
	}
	return &described.ARN, err
}

// mayCreateTopic checks the permissions of CreateTopic. Tags need TagResource, as at AWS.
func (h *Handler) mayCreateTopic(c *request.Call, r *sns.CreateTopicRequest) error {
	if err := h.mayUseTopic(c, r.Name); err != nil {
		return err
	}
	if len(r.Tags) > 0 {
		if err := h.guard.Authorize(c.Auth(), "sns:TagResource", r.Name); err != nil {
			return err
		}
	}
	return h.guard.MayAddTopic(c.Auth(), r.Name, r.Attributes)
}

func (h *Handler) describeTopic(t *topics.Topic) *sns.Topic {
	return &sns.Topic{ARN: h.TopicARN(t.Name), Owner: h.broker.Account, Attributes: t.Attributes, Tags: t.Tags}
}

// DeleteTopic serves DeleteTopic, which also deletes the subscriptions. As at AWS, it succeeds if
// the topic does not exist. It first waits for deliveries, as Unsubscribe does.
func (h *Handler) DeleteTopic(ctx context.Context, c *request.Call, r *sns.ResourceRequest) (*api.Nothing, error) {
	name, err := h.topicName(ctx, c, "TopicArn", r.ARN)
	if err != nil {
		return nil, err
	}
	t, err := h.topics.Topic(ctx, name)
	if err == nil {
		err = h.guard.MayDelete(ctx, c.Auth(), &t.Entry)
	}
	if err == nil {
		err = h.broker.DeleteTopic(ctx, name)
	}
	if err == nil && h.pending.Topic(name) != nil {
		pending.WarnOfDeletion(h.opts.Logger, t.Entry.Name)
	}
	return &api.Nothing{}, ifMissing(err, nil)
}

// GetTopicAttributes serves GetTopicAttributes.
func (h *Handler) GetTopicAttributes(ctx context.Context, c *request.Call, r *sns.ResourceRequest) (*map[string]string, error) {
	t, err := h.topic(ctx, c, "TopicArn", r.ARN)
	if err != nil {
		return nil, err
	}
	subscriptions, err := h.topics.Subscriptions(ctx, t.Name, "", math.MaxInt)
	return new(h.describeTopic(&t).Describe(len(subscriptions))), err
}

// topic returns the topic in the ARN of a request parameter, if the caller may use it.
func (h *Handler) topic(ctx context.Context, c *request.Call, parameter, arn string) (topics.Topic, error) {
	name, err := h.topicName(ctx, c, parameter, arn)
	if err != nil {
		return topics.Topic{}, err
	}
	return h.topics.Topic(ctx, name)
}

// SetTopicAttributes serves SetTopicAttributes, which sets one attribute.
func (h *Handler) SetTopicAttributes(ctx context.Context, c *request.Call, r *sns.SetAttributeRequest) (*api.Nothing, error) {
	name, err := h.topicName(ctx, c, "TopicArn", r.ARN)
	if err != nil {
		return nil, err
	}
	updated, err := h.topics.UpdateTopic(ctx, name, func(t topics.Topic) (map[string]string, error) {
		set := map[string]string{r.Name: r.Value}
		if err := h.guard.MayConfigure(c.Auth(), &t.Entry, set); err != nil {
			return nil, err
		}
		stored, err := sns.CheckTopicAttributes(name, set, t.Attributes)
		if err == nil {
			err = h.guard.Policies.Check(sns.Service, name, set[sns.AttrPolicy])
		}
		return map[string]string{r.Name: stored[r.Name]}, err
	})
	if err == nil && r.Name == sns.AttrPolicy {
		h.guard.Policies.WarnOfTopic(&updated.Entry)
	}
	return &api.Nothing{}, err
}

// AddPermission serves AddPermission, which adds a statement to the topic's Policy.
//
// Limits: an unused label; 100 statements and 30 KiB. Divergence: accounts are not looked up.
func (h *Handler) AddPermission(ctx context.Context, c *request.Call, r *sns.PermissionRequest) (*api.Nothing, error) {
	return h.changePolicy(ctx, c, r.TopicARN, func(t *sns.Topic) (string, error) { return t.AddPermission(r) })
}

// RemovePermission serves RemovePermission. It succeeds if no statement has the label.
func (h *Handler) RemovePermission(ctx context.Context, c *request.Call, r *sns.PermissionRequest) (*api.Nothing, error) {
	return h.changePolicy(ctx, c, r.TopicARN, func(t *sns.Topic) (string, error) { return t.RemovePermission(r.Label) })
}

func (h *Handler) changePolicy(ctx context.Context, c *request.Call, arn string, change func(*sns.Topic) (string, error)) (*api.Nothing, error) {
	name, err := h.topicName(ctx, c, "TopicArn", arn)
	if err != nil {
		return nil, err
	}
	_, err = h.topics.UpdateTopic(ctx, name, func(t topics.Topic) (map[string]string, error) {
		if err := h.guard.MayChangePolicy(c.Auth(), &t.Entry); err != nil {
			return nil, err
		}
		policy, err := change(h.describeTopic(&t))
		if err != nil || policy == t.Attributes[sns.AttrPolicy] {
			return nil, err
		}
		return map[string]string{sns.AttrPolicy: policy}, nil
	}, sns.AttrPolicy)
	return &api.Nothing{}, err
}

// ListTopics serves ListTopics. With authentication, only the topics that the caller may use are listed.
func (h *Handler) ListTopics(ctx context.Context, c *request.Call, r *sns.ListRequest) (*sns.TopicList, error) {
	after, err := sns.ParseToken(r.NextToken)
	if err != nil {
		return nil, err
	}
	list, err := h.visibleTopics(ctx, c, after)
	if err != nil {
		return nil, err
	}
	c.ListScope = api.ListScope(c.May)

	res := &sns.TopicList{}
	list, res.NextToken = sns.Page(list, func(t topics.Topic) string { return t.Name })
	for i := range list {
		res.ARNs = append(res.ARNs, h.TopicARN(list[i].Name))
	}
	return res, nil
}

// ErrNoResource replaces NotFound in the tag actions.
var ErrNoResource = sns.Errorf(sns.ResourceNotFound, "Resource does not exist")

// ListTagsForResource serves ListTagsForResource.
func (h *Handler) ListTagsForResource(ctx context.Context, c *request.Call, r *sns.ResourceRequest) (*map[string]string, error) {
	t, err := h.topic(ctx, c, "ResourceArn", r.ARN)
	return &t.Tags, ifMissing(err, ErrNoResource)
}

// TagResource serves TagResource. Limit: 50 tags per topic.
func (h *Handler) TagResource(ctx context.Context, c *request.Call, r *sns.TagRequest) (*api.Nothing, error) {
	t, err := h.topic(ctx, c, "ResourceArn", r.ARN)
	if err == nil {
		err = sns.CheckTags(r.Tags, t.Tags)
	}
	if err == nil {
		err = h.guard.MayChangeTags(c.Auth(), &t.Entry)
	}
	if err == nil {
		err = h.topics.TagTopic(ctx, t.Name, r.Tags, nil)
	}
	if errors.Is(err, api.ErrTooManyTags) { // A concurrent request has added tags.
		err = sns.ErrTooManyTags
	}
	return &api.Nothing{}, ifMissing(err, ErrNoResource)
}

// UntagResource serves UntagResource. Unknown keys are ignored.
func (h *Handler) UntagResource(ctx context.Context, c *request.Call, r *sns.UntagRequest) (*api.Nothing, error) {
	t, err := h.topic(ctx, c, "ResourceArn", r.ARN)
	if err == nil {
		err = h.guard.MayChangeTags(c.Auth(), &t.Entry)
	}
	if err == nil {
		err = h.topics.TagTopic(ctx, t.Name, nil, r.Keys)
	}
	return &api.Nothing{}, ifMissing(err, ErrNoResource)
}

// ifMissing replaces catalog.ErrNotFound with another error, which may be nil.
func ifMissing(err, replacement error) error {
	if errors.Is(err, catalog.ErrNotFound) {
		return replacement
	}
	return err
}
