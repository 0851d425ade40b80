package gateway

import (
	"context"
	"strings"

	"sqsgate/gateway/api"
	"sqsgate/internal/sns"
	"sqsgate/internal/sns/topics"
)

var errNoSubscription = sns.Errorf(sns.NotFound, "Subscription does not exist")

// subscribe serves Subscribe and returns the ARN. The subscription needs no confirmation.
//
// It also succeeds for a subscribed queue if the attributes in the request match the subscription's.
// As at AWS, the queue need not exist. The caller needs SendMessage on it and on the dead-letter
// queue. Errors: InvalidParameter, NotFound, SubscriptionLimitExceeded.
func (s *Server) subscribe(ctx context.Context, c *call, r *sns.SubscribeRequest) (*string, error) {
	topic, err := s.topicName(c, "TopicArn", r.TopicARN)
	if err != nil {
		return nil, err
	}
	if err := sns.CheckProtocol(r.Protocol); err != nil {
		return nil, err
	}
	queue, err := s.deliveryTarget(c, "SQS endpoint ARN", r.Endpoint)
	if err != nil {
		return nil, err
	}
	if err := sns.CheckEndpoint(topic, queue, ""); err != nil {
		return nil, err
	}
	stored, err := s.checkSubscription(c, topic, queue, r.Attributes, nil)
	if err != nil {
		return nil, sns.InAttributes(err)
	}
	done, err := s.reserveSNS(ctx, c, topic, queue)
	if err != nil {
		return nil, err
	}
	defer done()
	stored[sns.AttrEndpoint], stored[sns.AttrPrincipal] = r.Endpoint, s.callerARN(c)
	sub, created, err := s.broker.Topics.Subscribe(ctx, topic, queue, stored)
	if err == nil && !created {
		err = sns.CheckRepeatedSubscription(r.Attributes, stored, sub.Attributes)
	}
	return &s.describeSubscription(&sub).ARN, err
}

// deliveryTarget returns the canonical name of the queue in an ARN, if the caller may send to it. what
// describes the ARN in errors.
func (s *Server) deliveryTarget(c *call, what, arn string) (string, error) {
	name := s.broker.NameOfARN(arn)
	if !api.ValidName(name) || len(arn) > sns.MaxARNBytes {
		return "", sns.Invalid("%s", what)
	}
	if reason := s.opts.foreignARN(c, arn); reason != "" {
		return "", sns.Invalid("%s Reason: %s", what, reason)
	}
	return strings.TrimSuffix(name, "@"+s.opts.DefaultConsumer), s.mayDoOnQueue(c, "SendMessage", name)
}

// checkSubscription returns the attributes of a subscription after those in set are applied.
func (s *Server) checkSubscription(c *call, topic, queue string, set, current map[string]string) (map[string]string, error) {
	stored, err := sns.CheckSubscriptionAttributes(set, current)
	arn := sns.DeadLetterARN(set)
	if err != nil || arn == "" {
		return stored, err
	}
	deadLetter, err := s.deliveryTarget(c, sns.InvalidDeadLetterARN, arn)
	if err != nil {
		return nil, err
	}
	return stored, sns.CheckEndpoint(topic, queue, deadLetter)
}

func (s *Server) describeSubscription(sub *topics.Subscription) *sns.Subscription {
	topic := s.topicARN(sub.Topic)
	return &sns.Subscription{ARN: topic + ":" + sub.ID, TopicARN: topic, Owner: s.opts.Account, Endpoint: sub.Attributes[sns.AttrEndpoint]}
}

// unsubscribe serves Unsubscribe. As at AWS, it succeeds if the subscription does not exist.
func (s *Server) unsubscribe(ctx context.Context, c *call, r *sns.ResourceRequest) (*api.Nothing, error) {
	arn, err := s.subscriptionARN(c, r.ARN)
	if err != nil {
		return nil, err
	}
	return &api.Nothing{}, ifMissing(s.broker.Topics.Unsubscribe(ctx, arn.Topic, arn.Subscription), nil)
}

// getSubscriptionAttributes serves GetSubscriptionAttributes.
func (s *Server) getSubscriptionAttributes(ctx context.Context, c *call, r *sns.ResourceRequest) (*map[string]string, error) {
	arn, err := s.subscriptionARN(c, r.ARN)
	if err != nil {
		return nil, err
	}
	sub, err := s.broker.Topics.Subscription(ctx, arn.Topic, arn.Subscription)
	if err != nil {
		return nil, ifMissing(err, errNoSubscription)
	}
	return new(s.describeSubscription(&sub).Describe(sub.Attributes)), nil
}

// setSubscriptionAttributes serves SetSubscriptionAttributes, which sets one attribute.
func (s *Server) setSubscriptionAttributes(ctx context.Context, c *call, r *sns.SetAttributeRequest) (*api.Nothing, error) {
	arn, err := s.subscriptionARN(c, r.ARN)
	if err != nil {
		return nil, err
	}
	_, err = s.broker.Topics.UpdateSubscription(ctx, arn.Topic, arn.Subscription, func(sub topics.Subscription) (map[string]string, error) {
		stored, err := s.checkSubscription(c, sub.Topic, sub.Queue, map[string]string{r.Name: r.Value}, sub.Attributes)
		return map[string]string{r.Name: stored[r.Name]}, err
	})
	return &api.Nothing{}, ifMissing(err, errNoSubscription)
}

// listSubscriptions serves ListSubscriptions. With authentication, only the subscriptions of topics
// that the caller may use are listed.
func (s *Server) listSubscriptions(ctx context.Context, c *call, r *sns.ListRequest) (*sns.SubscriptionList, error) {
	return s.subscriptionPage(ctx, c, "", r.NextToken)
}

// listSubscriptionsByTopic serves ListSubscriptionsByTopic.
func (s *Server) listSubscriptionsByTopic(ctx context.Context, c *call, r *sns.ListRequest) (*sns.SubscriptionList, error) {
	topic, err := s.topicName(c, "TopicArn", r.TopicARN)
	if err != nil {
		return nil, err
	}
	return s.subscriptionPage(ctx, c, topic, r.NextToken)
}

func (s *Server) subscriptionPage(ctx context.Context, c *call, topic, token string) (*sns.SubscriptionList, error) {
	after, err := sns.ParseToken(token)
	if err != nil {
		return nil, err
	}
	list, err := s.visibleSubscriptions(ctx, c, topic, after)
	if err != nil {
		return nil, err
	}
	res := &sns.SubscriptionList{}
	list, res.NextToken = sns.Page(list, topics.Subscription.Cursor)
	for i := range list {
		res.Subscriptions = append(res.Subscriptions, *s.describeSubscription(&list[i]))
	}
	return res, nil
}
