package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sns/types"

	"sqsgate/cmd/internal/migrate"
	"sqsgate/gateway/api"
)

// maxListed bounds a list of topics or subscriptions, and its pages.
const maxListed = 100_000

// maxListAttempts keeps the retries of ListTopics within requestTimeout. A server without SNS may respond with status
// 500, and a timeout would look like an outage.
const maxListAttempts = 3

// topicReader adds the SNS topics of a source to a plan that has its queues.
//
// What the source rejects gets a note, because emulators lack some actions. If the source has the action, as after a
// denial, the plan also records that something was not read. Any other failure is an error.
type topicReader struct {
	client *sns.Client
	plan   *migrate.Plan
	// hasAllActions is the result of endpoint.hasAllActions.
	hasAllActions bool
}

// snsClient returns a client for the SNS API that belongs to the endpoint, with the same credentials.
func (e *endpoint) snsClient() *sns.Client {
	o := e.Options()
	return sns.New(sns.Options{
		BaseEndpoint:     aws.String(snsAddress(*o.BaseEndpoint)),
		Region:           o.Region,
		Credentials:      o.Credentials,
		HTTPClient:       o.HTTPClient,
		RetryMaxAttempts: o.RetryMaxAttempts,
	})
}

// read adds the topics whose names start with prefix.
func (r topicReader) read(ctx context.Context, prefix string) error {
	served, restricted := false, false
	topics, err := listAll(func(token *string) ([]types.Topic, *string, error) {
		// Where SNS is unreachable, retries would delay the import of the queues by minutes.
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		page, err := r.client.ListTopics(ctx, &sns.ListTopicsInput{NextToken: token}, func(o *sns.Options) {
			o.RetryMaxAttempts = min(o.RetryMaxAttempts, maxListAttempts)
		})
		if err != nil {
			return nil, nil, err
		}
		served = true
		restricted = restricted || listScopeOf(page.ResultMetadata) == api.ListRestricted
		return page.Topics, page.NextToken, nil
	})
	temporary := isTransient(err) || (r.plan.FromSqsgate && isOutage(err))
	if err != nil && !served && !temporary && ctx.Err() == nil {
		note := r.plan.Notef
		if isUnread(err, r.hasAllActions) {
			note = r.plan.Unreadf
		}
		note("SNS topics are not imported, because the source does not list them: %.400q", reasonOf(err))
		return nil
	}
	if err != nil {
		return err
	}
	if restricted {
		r.plan.Unreadf("the access key is restricted to certain SNS topics, so any others are left out")
	}

	var arns []string
	for _, topic := range topics {
		if arn := aws.ToString(topic.TopicArn); strings.HasPrefix(migrate.TopicName(arn), prefix) {
			arns = append(arns, arn)
		}
	}
	if err := r.addTopics(ctx, arns); err != nil {
		return err
	}
	if skipped := len(topics) - len(arns); skipped > 0 {
		r.plan.Notef("%d of %d topics are left out with their subscriptions: their names do not start with %q", skipped, len(topics), prefix)
	}
	return nil
}

// addTopics reads topics side by side, and adds them and their notes in order.
func (r topicReader) addTopics(ctx context.Context, arns []string) error {
	type result struct {
		topic *migrate.Topic
		notes *migrate.Notes
	}
	results, err := readEach(ctx, arns, func(ctx context.Context, arn string) (result, error) {
		own := r
		own.plan = new(migrate.Plan)
		topic, err := own.readTopic(ctx, arn)
		if err != nil {
			return result{}, fmt.Errorf("%.400q: %w", arn, err)
		}
		return result{topic, &own.plan.Notes}, nil
	})
	if err != nil {
		return err
	}

	for i, read := range results {
		if !r.plan.AdmitTopic(migrate.TopicName(arns[i])) {
			continue
		}
		r.plan.Append(read.notes)
		if read.topic != nil {
			r.plan.LocateByARN(arns[i])
			r.plan.AddTopic(*read.topic)
		}
	}
	return nil
}

// readTopic returns nil if the topic does not exist. It adds only notes to the plan.
func (r topicReader) readTopic(ctx context.Context, arn string) (*migrate.Topic, error) {
	topic := &migrate.Topic{ARN: arn}
	described, err := r.client.GetTopicAttributes(ctx, &sns.GetTopicAttributesInput{TopicArn: &arn})
	if _, deleted := errors.AsType[*types.NotFoundException](err); deleted {
		r.plan.Notef("topic %.300q is left out: it is listed, but does not exist", migrate.TopicName(arn))
		return nil, nil
	}
	if err == nil {
		topic.Attributes = described.Attributes
	}
	if err := r.noteRejection(err, arn, "its attributes are left out"); err != nil {
		return nil, err
	}
	topic.Tags, err = r.readTags(ctx, arn)
	if err := r.noteRejection(err, arn, "its tags are left out"); err != nil {
		return nil, err
	}
	topic.Subscriptions, err = r.readSubscriptions(ctx, arn)
	return topic, err
}

func (r topicReader) readTags(ctx context.Context, arn string) (map[string]string, error) {
	out, err := r.client.ListTagsForResource(ctx, &sns.ListTagsForResourceInput{ResourceArn: &arn})
	if err != nil {
		return nil, err
	}
	tags := map[string]string{}
	for _, tag := range out.Tags {
		tags[aws.ToString(tag.Key)] = aws.ToString(tag.Value)
	}
	return tags, nil
}

// readSubscriptions leaves out a subscription whose attributes cannot be read, because it may have a filter policy.
func (r topicReader) readSubscriptions(ctx context.Context, arn string) ([]migrate.Subscription, error) {
	listed, err := listAll(func(token *string) ([]types.Subscription, *string, error) {
		page, err := r.client.ListSubscriptionsByTopic(ctx, &sns.ListSubscriptionsByTopicInput{TopicArn: &arn, NextToken: token})
		if err != nil {
			return nil, nil, err
		}
		return page.Subscriptions, page.NextToken, nil
	})
	if err != nil {
		return nil, r.noteRejection(err, arn, "its subscriptions are left out")
	}
	var all []migrate.Subscription
	for _, item := range listed {
		s := migrate.Subscription{Protocol: aws.ToString(item.Protocol), Endpoint: aws.ToString(item.Endpoint)}
		if s.Protocol != "sqs" {
			all = append(all, s) // the plan notes it
			continue
		}
		out, err := r.client.GetSubscriptionAttributes(ctx, &sns.GetSubscriptionAttributesInput{SubscriptionArn: aws.String(aws.ToString(item.SubscriptionArn))})
		if err == nil {
			s.Attributes = out.Attributes
			all = append(all, s)
		}
		if err := r.noteRejection(err, arn, fmt.Sprintf("the subscription of %.300q is left out", s.Endpoint)); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// noteRejection turns an error that another attempt would get too into a note. It returns other errors.
func (r topicReader) noteRejection(err error, arn, effect string) error {
	response, ok := errors.AsType[*awshttp.ResponseError](err)
	if !ok {
		return err
	}
	status := response.HTTPStatusCode()
	rejected := status/100 == 4 || status == http.StatusNotImplemented
	if !rejected || isTransient(err) {
		return err
	}

	// A topic or subscription may have been deleted, and Amazon lists one that awaits its confirmation without a valid ARN.
	note := r.plan.Lossf
	if isUnread(err, r.hasAllActions) && !hasCode(err, "NotFound", "ResourceNotFound", "InvalidParameter") {
		note = r.plan.Unreadf
	}
	note("topic %.300q: %s: %.400q", migrate.TopicName(arn), effect, reasonOf(err))
	return nil
}

// listAll returns the items of all pages. page is called with the token that the previous call returned.
func listAll[T any](page func(token *string) ([]T, *string, error)) ([]T, error) {
	var all []T
	var token *string
	for listed := 0; listed <= maxListed; {
		items, next, err := page(token)
		if err != nil {
			return nil, err
		}
		all = append(all, items...)
		if aws.ToString(next) == "" {
			return all, nil
		}
		if *next == aws.ToString(token) {
			return nil, errors.New("the list does not end: the source repeats its NextToken")
		}
		token = next
		listed += max(len(items), 1)
	}
	return nil, fmt.Errorf("the list has more than %d items or pages", maxListed)
}

// publishedTopics returns the YDB topics that the endpoint's SNS topics read. With an error, it returns those found so far.
func (e *endpoint) publishedTopics(ctx context.Context) (map[string]bool, error) {
	client := e.snsClient()
	topics, err := listAll(func(token *string) ([]types.Topic, *string, error) {
		page, err := client.ListTopics(ctx, &sns.ListTopicsInput{NextToken: token})
		if err != nil {
			return nil, nil, err
		}
		return page.Topics, page.NextToken, nil
	})
	if err != nil {
		return nil, err
	}

	paths, err := readEach(ctx, topics, func(ctx context.Context, topic types.Topic) (string, error) {
		out, err := client.GetTopicAttributes(ctx, &sns.GetTopicAttributesInput{TopicArn: topic.TopicArn})
		if err != nil {
			return "", err
		}
		return out.Attributes["YdbTopic"], nil
	})

	published := make(map[string]bool)
	for _, path := range paths {
		published[path] = true
	}
	return published, err
}
