package handler

import (
	"context"
	"math"
	"slices"

	"sqsgate/gateway/request"
	"sqsgate/gateway/sns"
	"sqsgate/gateway/sns/topics"
)

// TopicARN returns the ARN of an SNS topic.
func (h *Handler) TopicARN(name string) string {
	return sns.TopicARN(h.broker.Region, h.broker.Account, name)
}

// topicName returns the topic in the ARN of a request parameter, if the caller may use it. It fails while the
// declarations have yet to create the topic, or a part of it that the request needs.
func (h *Handler) topicName(ctx context.Context, c *request.Call, parameter, text string) (string, error) {
	arn, err := sns.ParseTopicARN(parameter, text)
	if err != nil {
		return "", err
	}
	if err := h.mayUseARN(c, parameter, arn); err != nil {
		return "", err
	}

	declared := h.pending.Topic(arn.Topic)
	if err := declared.Check(ctx, c.Need); err != nil {
		return "", err
	}
	if declared.MayHaveChanged(c.Position) { // The topic's policy may be newer than the decision.
		return arn.Topic, h.mayUseTopic(c, arn.Topic)
	}
	return arn.Topic, nil
}

// subscriptionARN parses the ARN of a subscription whose topic the caller may use.
func (h *Handler) subscriptionARN(c *request.Call, text string) (sns.ARN, error) {
	arn, err := sns.ParseSubscriptionARN(text)
	if err != nil {
		return sns.ARN{}, err
	}
	return arn, h.mayUseARN(c, "SubscriptionArn", arn)
}

func (h *Handler) mayUseARN(c *request.Call, parameter string, arn sns.ARN) error {
	if reason := h.guard.Policies.ForeignScope(c.Auth(), arn.Region, arn.Account); reason != "" {
		return sns.Invalid("%s Reason: %s", parameter, reason)
	}
	return h.mayUseTopic(c, arn.Topic)
}

// mayUseTopic rejects a topic that the caller may not use with this action. It runs before the
// lookup, so that the response does not reveal whether the topic exists.
func (h *Handler) mayUseTopic(c *request.Call, name string) error {
	c.Event.Topic = name
	return h.guard.Authorize(c.Auth(), c.Action, name)
}

// visibleTopics returns, in order, the topics after a cursor that the caller may use with this
// action. Without authentication it stops at listLimit.
func (h *Handler) visibleTopics(ctx context.Context, c *request.Call, after string) ([]topics.Topic, error) {
	list, err := h.topics.Topics(ctx, after, listLimit(c))
	return slices.DeleteFunc(list, func(t topics.Topic) bool { return !c.May(t.Name) }), err
}

// visibleSubscriptions returns the subscriptions of a topic for which the caller is already authorized. If topic is
// "", it returns those of all topics that the caller may use.
func (h *Handler) visibleSubscriptions(ctx context.Context, c *request.Call, topic, after string) ([]topics.Subscription, error) {
	if topic != "" {
		return h.topics.Subscriptions(ctx, topic, after, sns.PageSize+1)
	}
	list, err := h.topics.Subscriptions(ctx, "", after, listLimit(c))
	return slices.DeleteFunc(list, func(sub topics.Subscription) bool { return !c.May(sub.Topic) }), err
}

// listLimit returns how many items a list must fetch to fill a page and detect the next page. With authentication,
// there is no limit, because any number of items may be hidden from the caller.
func listLimit(c *request.Call) int {
	if !c.Caller.NeedsNoKey() {
		return math.MaxInt
	}
	return sns.PageSize + 1
}
