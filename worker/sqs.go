package worker

import (
	"context"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

// SQS is the part of the SQS API that a Worker uses. *sqs.Client implements it. All
// methods must be safe for concurrent use and return when their context ends. A wrapper
// should pass on the options of a call.
type SQS interface {
	// ReceiveMessage leases messages to the caller.
	ReceiveMessage(context.Context, *sqs.ReceiveMessageInput, ...func(*sqs.Options)) (*sqs.ReceiveMessageOutput, error)
	// DeleteMessageBatch durably deletes every entry that it does not report as failed.
	DeleteMessageBatch(context.Context, *sqs.DeleteMessageBatchInput, ...func(*sqs.Options)) (*sqs.DeleteMessageBatchOutput, error)
	// ChangeMessageVisibilityBatch renews leases and returns messages to the queue.
	ChangeMessageVisibilityBatch(context.Context, *sqs.ChangeMessageVisibilityBatchInput, ...func(*sqs.Options)) (*sqs.ChangeMessageVisibilityBatchOutput, error)
	// GetQueueAttributes returns the visibility timeout and the redrive policy.
	GetQueueAttributes(context.Context, *sqs.GetQueueAttributesInput, ...func(*sqs.Options)) (*sqs.GetQueueAttributesOutput, error)
}

// urlGetter is what Options.QueueName needs in addition to SQS.
type urlGetter interface {
	GetQueueUrl(context.Context, *sqs.GetQueueUrlInput, ...func(*sqs.Options)) (*sqs.GetQueueUrlOutput, error)
}

// attributeSetter is what Options.MaxAttempts needs in addition to SQS.
type attributeSetter interface {
	SetQueueAttributes(context.Context, *sqs.SetQueueAttributesInput, ...func(*sqs.Options)) (*sqs.SetQueueAttributesOutput, error)
}
