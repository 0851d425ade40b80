package main

import (
	"context"
	"fmt"
	"maps"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/cmd/internal/migrate"
	"sqsgate/gateway/api"
)

// createAccepted creates a queue, if necessary without the attributes that it can do without. It changes in.
func (e *endpoint) createAccepted(ctx context.Context, in *sqs.CreateQueueInput, notes *migrate.Notes) (*sqs.CreateQueueOutput, error) {
	created, err := e.CreateQueue(ctx, in, asMigration)
	if isUnknownAttribute(err) && removeExtensions(in.Attributes) { // The target is another kind of server.
		notes.Notef("queue %q: its Ydb attributes are left out at the target: %.400q", *in.QueueName, reasonOf(err))
		return e.CreateQueue(ctx, in, asMigration)
	}

	// A database allows combinations of speed and retention, and its error need not say which of them is wrong.
	if speed := in.Attributes[api.AttrPartitionWriteSpeedBytes]; speed != "" && isRejectedSetting(err) {
		delete(in.Attributes, api.AttrPartitionWriteSpeedBytes)
		created, err = e.CreateQueue(ctx, in, asMigration)
		if err == nil {
			notes.Notef("queue %q: %s = %s is left out at the target, which rejects it", *in.QueueName, api.AttrPartitionWriteSpeedBytes, speed)
		}
	}

	if isRejectedSetting(err) {
		return nil, explainRetention(err, in.Attributes)
	}
	return created, err
}

// removeExtensions removes the attributes that only sqsgate has, and reports whether there were any.
func removeExtensions(attributes map[string]string) bool {
	before := len(attributes)
	maps.DeleteFunc(attributes, func(key, _ string) bool { return isExtension(key) })
	return len(attributes) < before
}

// isRejectedSetting reports whether the database of a sqsgate has rejected the settings of a topic.
func isRejectedSetting(err error) bool {
	return hasCode(err, "InvalidParameterValue") && strings.Contains(err.Error(), "these settings")
}

// retentionAttributes returns the names of the two retention periods.
func retentionAttributes() []string { return []string{api.AttrTopicRetention, api.AttrRetention} }

// explainRetention adds the remedy to a rejection that a retention period may have caused.
func explainRetention(rejection error, attributes map[string]string) error {
	var periods []string
	for _, name := range retentionAttributes() {
		if attributes[name] != "" {
			periods = append(periods, name+" = "+attributes[name])
		}
	}
	if len(periods) == 0 {
		return rejection
	}

	return fmt.Errorf("%w\nnothing was moved, because a move does not lower a retention period (%s); "+
		"create the queue at the target with its printed attributes and a period that the database allows, and run the command again",
		rejection, strings.Join(periods, ", "))
}

// noteShorterRetention compares the periods of a queue at the target with those at the source. The target may have
// had the queue before, and the period of the source's topic may be a default or have been raised in YDB.
func (e *endpoint) noteShorterRetention(ctx context.Context, q *migrate.Queue, queueURL *string, notes *migrate.Notes) {
	atSource := q.Attributes
	if q.Saved != nil {
		atSource = q.Saved.Effective
	}

	for _, name := range retentionAttributes() {
		before := api.QueueInt(atSource, name)
		if before == 0 {
			continue
		}

		atTarget, _ := e.namedAttributes(ctx, queueURL, name) // Other servers do not have both attributes.
		if after := api.QueueInt(atTarget, name); after > 0 && after < before {
			notes.Notef("queue %q: its %s is %d at the target, but %d at the source; raise it if you need that period", q.Name, name, after, before)
		}
	}
}
