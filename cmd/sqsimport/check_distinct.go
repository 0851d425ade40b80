package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsgate/cmd/internal/migrate"
	"sqsgate/gateway/api"
)

// checkDistinctQueues makes sure that two addresses do not lead to one queue, whose messages would
// circulate without end. It tags the target for a moment, and looks for the tag at the source.
func (m *move) checkDistinctQueues(ctx context.Context) error {
	const key = "sqsimport"
	value := rand.Text()
	queueURL := m.target.urls[m.name]
	if _, err := m.target.TagQueue(ctx, &sqs.TagQueueInput{QueueUrl: queueURL, Tags: map[string]string{key: value}}); err != nil {
		return err
	}
	tags, err := m.source.ListQueueTags(ctx, &sqs.ListQueueTagsInput{QueueUrl: m.source.urls[m.name]})
	same := err == nil && tags.Tags[key] == value // a source without tags is another server
	_, err = m.target.UntagQueue(context.WithoutCancel(ctx), &sqs.UntagQueueInput{QueueUrl: queueURL, TagKeys: []string{key}})
	if same {
		return errors.New("the source and the target are the same queue")
	}
	return err
}

// checkDistinctTopics makes sure that two deployments of sqsgate do not serve one topic. They would share
// no tags, but the topic's settings. It raises the target's write speed by one byte for a moment, and looks
// for a change at the source.
func (m *move) checkDistinctTopics(ctx context.Context, out io.Writer) error {
	speed, err := m.source.writeSpeed(ctx, m.name)
	if err != nil || speed == 0 {
		return ctx.Err() // other servers ignore or reject the attribute, each in its own way
	}
	targetSpeed, err := m.target.writeSpeed(ctx, m.name)
	if err != nil || targetSpeed != speed {
		return err
	}

	ctx = context.WithoutCancel(ctx)
	if err := m.target.setWriteSpeed(ctx, m.name, speed+1); err != nil {
		// A cluster or an access key may forbid this. A line that cannot be written must not stop the move.
		_, _ = fmt.Fprintf(out, "note: queue %q: cannot verify that the target uses another topic than the source: %.400q\n", m.name, err.Error())
		return nil
	}
	seen, err := m.source.writeSpeed(ctx, m.name)
	err = errors.Join(err, m.target.setWriteSpeed(ctx, m.name, speed))
	if err != nil {
		return fmt.Errorf("comparing the topics: %w", err)
	}

	if seen != speed {
		return errors.New("nothing was moved, because the target's queue reads the same topic as the source's")
	}
	return nil
}

// writeSpeed returns the write speed of a queue's topic, or 0 if the server does not report it.
func (e *endpoint) writeSpeed(ctx context.Context, name string) (int, error) {
	out, err := e.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{
		QueueUrl: e.urls[name], AttributeNames: []types.QueueAttributeName{api.AttrPartitionWriteSpeedBytes},
	})
	if err != nil {
		return 0, err
	}

	speed, _ := strconv.Atoi(out.Attributes[api.AttrPartitionWriteSpeedBytes]) // 0 if it is missing
	return speed, nil
}

func (e *endpoint) setWriteSpeed(ctx context.Context, name string, speed int) error {
	attributes := map[string]string{api.AttrPartitionWriteSpeedBytes: strconv.Itoa(speed)}
	_, err := e.SetQueueAttributes(ctx, &sqs.SetQueueAttributesInput{QueueUrl: e.urls[name], Attributes: attributes})
	return err
}

// checkDistinctDatabases makes sure that the target does not serve the topics of a source that is YDB's own
// SQS. Such a target finds the shared consumer in the source's URL, and rejects it. The check must precede
// CreateQueue, whose new consumer would deliver the deleted messages again.
func checkDistinctDatabases(ctx context.Context, plan *migrate.Plan, source, target *endpoint) error {
	for _, q := range plan.Queues {
		queueURL := source.urls[q.Name]
		if _, ok := migrate.NativeQueue(*queueURL); !ok {
			continue
		}

		_, err := target.ListQueueTags(ctx, &sqs.ListQueueTagsInput{QueueUrl: queueURL})
		if _, shared := errors.AsType[*types.UnsupportedOperation](err); shared {
			return fmt.Errorf("nothing was created or moved, because the target serves the topic of the source's queue %s; "+
				"to keep that topic, follow \"From YDB's own SQS\" in docs/migrating.md", q.Name)
		}
		if _, missing := errors.AsType[*types.QueueDoesNotExist](err); err != nil && !missing {
			return fmt.Errorf("queue %s: looking for its topic at the target: %w", q.Name, err)
		}
	}
	return nil
}
