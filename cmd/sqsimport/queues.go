package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/cmd/internal/migrate"
	"sqsgate/gateway/api"
)

// readQueues translates the endpoint's queues.
func (e *endpoint) readQueues(ctx context.Context, prefix string) (*migrate.Plan, error) {
	urls, scope, err := e.listQueues(ctx, prefix)
	if err != nil {
		return nil, err
	}
	e.listScope = scope

	plan := &migrate.Plan{RequestedRegion: e.Options().Region}
	if scope == api.ListRestricted {
		plan.Unreadf("the access key is restricted to certain queues, so any others are left out")
	}
	for len(urls) > 0 {
		next := urls
		if len(e.urls) == 0 { // The first readable queue shows the kind of server.
			next = urls[:1]
		}
		urls = urls[len(next):]

		queues, err := readEach(ctx, next, e.readListed)
		if err != nil {
			return nil, err
		}
		plan.FromSqsgate = e.kind == sqsgateServer
		for i := range queues {
			e.addQueue(plan, &queues[i])
		}
	}

	if len(e.urls)+e.denied == 0 {
		e.noteNoQueues(plan, prefix)
	}
	plan.Link(false)
	return plan, nil
}

// hasAllActions reports whether the source is known to have tags and SNS, so that a failure is no sign of their absence.
func (e *endpoint) hasAllActions() bool {
	return e.kind == sqsgateServer || e.listScope != "" || e.isAmazon()
}

// checkDenied returns an error if readQueues has left out queues for lack of rights.
func (e *endpoint) checkDenied() error {
	if e.denied == 0 {
		return nil
	}
	return fmt.Errorf("the output lacks %d of the source's queues; allow these credentials GetQueueAttributes on them, and exempt them from any Deny", e.denied)
}

// noteNoQueues names the region that was asked, because Amazon and LocalStack keep queues per region.
func (e *endpoint) noteNoQueues(plan *migrate.Plan, prefix string) {
	if strings.HasSuffix(prefix, "*") {
		plan.Notef("--prefix %q matches no name: a prefix has no wildcards, so end it before the *", prefix)
		return
	}

	queues := "queues"
	if prefix != "" {
		queues = fmt.Sprintf("queues that start with %q", prefix)
	}
	if e.isAmazon() {
		plan.Notef("the source has no %s in the region %q; the host in the URL selects another region", queues, e.Options().Region)
		return
	}
	// sqsgate export prints this too, and has no flags.
	plan.Notef("the source has no %s; if it has several regions, only %q was read: see sqsgate import --from-region", queues, e.Options().Region)
}

// listedQueue is what a source has reported about one of its queues.
type listedQueue struct {
	url              string
	attributes, tags map[string]string
	defined          *api.Definition
	// leftOut is the reason why the queue was not read, and tagsErr why only its tags were not.
	leftOut, tagsErr error
}

// readListed reads a queue. It returns only those errors that end the import.
func (e *endpoint) readListed(ctx context.Context, queueURL string) (listedQueue, error) {
	q := listedQueue{url: queueURL}
	switch err := e.readQueue(ctx, &q); {
	case isMissingQueue(err), isDenial(err): // A queue that was deleted a moment ago can still be listed.
		q.leftOut = err
	case err != nil:
		return q, fmt.Errorf("%q: %w", queueURL, err)
	}
	return q, nil
}

// readQueue fills in q. Calls may run in parallel once the endpoint has a queue.
func (e *endpoint) readQueue(ctx context.Context, q *listedQueue) (err error) {
	if len(e.urls) == 0 {
		if e.kind, err = e.detectKind(ctx, q.url); err != nil {
			return err
		}
	}

	if q.attributes, err = e.settings(ctx, &q.url); err != nil {
		return err
	}
	if e.kind == sqsgateServer {
		if q.defined, err = e.readDefinition(ctx, q.url, q.attributes); err != nil {
			return err
		}
	}

	tags, err := e.ListQueueTags(ctx, &sqs.ListQueueTagsInput{QueueUrl: &q.url})
	switch {
	case isTransient(err), isMissingQueue(err), e.kind == sqsgateServer && isOutage(err):
		return err
	case err != nil:
		q.tagsErr = err
	default:
		q.tags = tags.Tags
	}
	return nil
}

// addQueue adds a queue to the plan and the endpoint, or notes why it is left out.
func (e *endpoint) addQueue(plan *migrate.Plan, q *listedQueue) {
	if isDenial(q.leftOut) {
		e.denied++
		plan.Unreadf("queue %q is left out: %q", q.url, reasonOf(q.leftOut))
	}
	if q.leftOut != nil {
		return
	}

	name := migrate.QueueName(q.url, q.attributes[api.AttrArn])
	plan.LocateByARN(q.attributes[api.AttrArn])
	if q.tagsErr != nil {
		note := plan.Lossf
		if isUnread(q.tagsErr, e.hasAllActions()) {
			note = plan.Unreadf
		}
		note("queue %q: its tags cannot be read: %q", name, reasonOf(q.tagsErr))
	}
	if _, ok := migrate.NativeQueue(q.url); ok && len(e.urls) == 0 {
		plan.Notef("the source is YDB's own SQS; in the same database, these queues would deliver its deleted messages again: see docs/migrating.md")
	}
	e.urls[name] = &q.url
	if policy, _ := api.ParseRedrive(q.attributes[api.AttrRedrivePolicy]); policy.TargetARN != "" { // Add notes an invalid one
		if saved, err := strconv.Atoi(q.tags[savedCountTag]); err == nil && policy.MaxReceive == api.MaxReceiveCount {
			policy.MaxReceive = saved
		}
		e.redrive[name] = policy
		q.attributes[api.AttrRedrivePolicy] = migrate.RedrivePolicy(policy.TargetARN, policy.MaxReceive)
		if q.defined != nil && q.defined.Attributes[api.AttrRedrivePolicy] != "" {
			q.defined.Attributes[api.AttrRedrivePolicy] = q.attributes[api.AttrRedrivePolicy]
		}
	}
	delete(q.tags, savedCountTag)
	delete(q.tags, movedTag)

	if plan.FromSqsgate {
		saved := migrate.SavedQueue{Name: name, Tags: q.tags, Effective: q.attributes, Definition: q.defined}
		e.saved[name] = &saved
		plan.AddSaved(saved)
	} else {
		plan.Add(name, q.attributes, q.tags)
	}

	if e.kind == otherServer && migrate.IsFIFO(name, q.attributes) && q.attributes[api.AttrContentBased] == "" {
		plan.Notef("queue %q: the source does not report ContentBasedDeduplication; set it unless every send has a MessageDeduplicationId", name)
	}
}
