package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/gateway/api"
	"sqsgate/internal/retry"
)

// interruptGrace is how long a change of attributes, and then its repair, may each take after an interruption.
const interruptGrace = 5 * time.Second

// errMaybeReset means that a queue's other attributes could not be checked or restored after a change.
var errMaybeReset = errors.New("SetQueueAttributes may have reset other attributes of the queue")

// setAttributes changes the policies in attributes, and nothing else. GoAWS sets three attributes to 0 if a request
// omits them, so they are read before and after the change, and restored if they differ.
func (e *endpoint) setAttributes(ctx context.Context, queueURL *string, attributes map[string]string) error {
	before, err := e.resettableAttributes(ctx, queueURL)
	if err != nil {
		return err
	}

	// An interruption must not come between the change and its repair, because the next run cannot know the old values.
	changing, release := retry.WithGrace(ctx, interruptGrace)
	defer release()
	_, setErr := e.SetQueueAttributes(changing, &sqs.SetQueueAttributesInput{QueueUrl: queueURL, Attributes: attributes})

	// A request that has failed may still have been applied.
	if err := e.undoReset(ctx, queueURL, before); err != nil {
		return errors.Join(setErr, fmt.Errorf("%w; before you run the command again, make sure that it has %s: %w", errMaybeReset, listAttributes(before), err))
	}
	return setErr
}

// resettableAttributes returns the attributes that SetQueueAttributes may reset, as far as the server reports them.
func (e *endpoint) resettableAttributes(ctx context.Context, queueURL *string) (map[string]string, error) {
	attributes, err := e.settings(ctx, queueURL)
	if err != nil {
		return nil, err
	}

	resettable := []string{api.AttrVisibilityTimeout, api.AttrDelaySeconds, api.AttrMaximumMessageSize}
	maps.DeleteFunc(attributes, func(name, _ string) bool { return !slices.Contains(resettable, name) })
	return attributes, nil
}

// undoReset restores all the attributes in before if any has changed. A request with fewer would reset the others.
func (e *endpoint) undoReset(ctx context.Context, queueURL *string, before map[string]string) error {
	if len(before) == 0 {
		return nil
	}

	ctx, release := retry.WithGrace(ctx, interruptGrace)
	defer release()

	after, err := e.resettableAttributes(ctx, queueURL)
	if isDenial(err) {
		return nil // The change has set a Policy that denies the read. GoAWS enforces no policies.
	}
	if err != nil || maps.Equal(before, after) {
		return err
	}

	_, err = e.SetQueueAttributes(ctx, &sqs.SetQueueAttributesInput{QueueUrl: queueURL, Attributes: before})
	return err
}

func listAttributes(attributes map[string]string) string {
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(attributes)) {
		pairs = append(pairs, fmt.Sprintf("%s = %.64q", name, attributes[name]))
	}
	return strings.Join(pairs, ", ")
}
