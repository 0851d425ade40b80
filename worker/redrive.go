package worker

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

// attributeDelay is how long Amazon SQS can take to apply a changed attribute.
const attributeDelay = time.Minute

// redrivePolicy is a parsed RedrivePolicy attribute. The zero value means that there is none.
type redrivePolicy struct {
	targetARN   string
	maxReceives int
}

// redriveJSON is the format of the attribute.
type redriveJSON struct {
	TargetARN   string      `json:"deadLetterTargetArn"`
	MaxReceives json.Number `json:"maxReceiveCount"` // with or without quotes, as on AWS
}

func parseRedrive(text string) (redrivePolicy, error) {
	if text == "" {
		return redrivePolicy{}, nil
	}

	var fields *redriveJSON
	if err := json.Unmarshal([]byte(text), &fields); err != nil {
		return redrivePolicy{}, fmt.Errorf("%w: RedrivePolicy %q", errAttributes, text)
	}
	if fields == nil { // YDB returns null if there is no policy.
		return redrivePolicy{}, nil
	}

	n, err := strconv.Atoi(fields.MaxReceives.String())
	if err != nil || n < 1 {
		return redrivePolicy{}, fmt.Errorf("%w: RedrivePolicy %q", errAttributes, text)
	}
	return redrivePolicy{targetARN: fields.TargetARN, maxReceives: n}, nil
}

// String returns the value of the attribute.
func (p redrivePolicy) String() string {
	fields := redriveJSON{TargetARN: p.targetARN, MaxReceives: json.Number(strconv.Itoa(p.maxReceives))}
	text, _ := json.Marshal(fields) // A string and an integer can always be encoded.
	return string(text)
}

// declareRedrive gives the queue the policy of the options, and updates q. It runs only at
// startup, or Workers with different options would keep overwriting each other's policy.
func (w *Worker) declareRedrive(ctx context.Context, q *queueState) error {
	nameStart := strings.LastIndexByte(q.arn, ':') + 1
	if nameStart == 0 {
		return fmt.Errorf("deriving the dead-letter queue's ARN: %w: QueueArn %q", errAttributes, q.arn)
	}
	declared := redrivePolicy{targetARN: q.arn[:nameStart] + w.opts.DeadLetterQueue, maxReceives: w.opts.MaxAttempts}

	current := redrivePolicy{targetARN: q.deadLetterARN, maxReceives: q.maxReceives}
	if current != declared {
		if err := w.writeRedrive(ctx, current, declared); err != nil {
			return fmt.Errorf("setting the redrive policy of %s: %w", w.queue, err)
		}
	}

	q.maxReceives = declared.maxReceives
	w.policyApplied = time.Now().Add(attributeDelay) // Another Worker may just have written an equal policy.
	return nil
}

// writeRedrive replaces the current policy. It logs first, because the response can be lost.
func (w *Worker) writeRedrive(ctx context.Context, current, declared redrivePolicy) error {
	if current.maxReceives == 0 {
		w.log.LogAttrs(ctx, slog.LevelInfo, "setting the queue's redrive policy", slog.String("policy", declared.String()))
	} else {
		w.log.LogAttrs(ctx, slog.LevelWarn, "replacing the queue's redrive policy",
			slog.String("previous_policy", current.String()), slog.String("policy", declared.String()))
	}

	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()

	client, _ := w.opts.Client.(attributeSetter) // checked by New
	_, err := client.SetQueueAttributes(ctx, &sqs.SetQueueAttributesInput{
		QueueUrl:   &w.opts.QueueURL,
		Attributes: map[string]string{string(types.QueueAttributeNameRedrivePolicy): declared.String()},
	})
	return err
}

// policyPending reports whether SQS may still report and use the policy that the declared one has replaced.
func (w *Worker) policyPending(now time.Time) bool { return now.Before(w.policyApplied) }
