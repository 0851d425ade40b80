package apierr

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/partition"
)

// Every kind but InternalFailure must be in the table, and must be the sender's fault
// exactly if its status is below 500.
func TestFaultTable(t *testing.T) {
	t.Parallel()
	for kind := range api.Kind(api.Kinds) {
		f := FaultOf(kind)
		if (f.Code == "InternalError") != (kind == api.InternalFailure) {
			t.Errorf("kind %d has the code %q", kind, f.Code)
		}
		if f.Namespace == "" || f.Shape == "" || f.Sender != (f.Status < 500) {
			t.Errorf("kind %d: %+v", kind, f)
		}
	}
}

func TestToAPIError(t *testing.T) {
	t.Parallel()
	tests := []struct {
		err  error
		kind api.Kind
	}{
		{api.Missing("X"), api.MissingParameter},
		{fmt.Errorf("x: %w", api.Missing("X")), api.MissingParameter},
		{fmt.Errorf("x: %w", catalog.ErrNotFound), api.QueueDoesNotExist},
		{consumer.ErrQueueGone, api.QueueDoesNotExist},
		{partition.ErrTopicGone, api.QueueDoesNotExist},
		{partition.ErrThrottled, api.RequestThrottled},
		{partition.ErrOverloaded, api.ServiceUnavailable},
		{partition.ErrUnavailable, api.ServiceUnavailable},
		{consumer.ErrUnavailable, api.ServiceUnavailable},
		{catalog.ErrUnavailable, api.ServiceUnavailable},
		{context.DeadlineExceeded, api.ServiceUnavailable},
		{consumer.ErrOverLimit, api.OverLimit},
		{codec.ErrMetadataTooLarge, api.InvalidParameterValue},
		{catalog.ErrRejected, api.InvalidParameterValue},
		{errors.New("secret cause"), api.InternalFailure},
	}
	for _, tt := range tests {
		e := SQS(tt.err)
		if e.Kind != tt.kind {
			t.Errorf("%v is of kind %d, want %d", tt.err, e.Kind, tt.kind)
		}
		if strings.Contains(e.Message, "secret") {
			t.Errorf("the cause is sent: %s", e.Message)
		}
	}
	const handle = "h"
	for err, want := range map[error]string{
		consumer.ErrHandle:     `The input receipt handle "h" is not a valid receipt handle.`,
		consumer.ErrOtherQueue: `The receipt handle "h" is not valid for this queue.`,
		consumer.ErrExpired:    "Value h for parameter ReceiptHandle is invalid. Reason: The receipt handle has expired.",
		consumer.ErrGone:       "Value h for parameter ReceiptHandle is invalid. Reason: Message does not exist or is not available for visibility timeout change.",
		consumer.ErrTooLong:    "Value 9 for parameter VisibilityTimeout is invalid. Reason: Total VisibilityTimeout for the message is beyond the limit [43200 seconds]",
	} {
		if got := OfHandle(err, handle, 9).Error(); got != want {
			t.Errorf("%v: %s", err, got)
		}
	}
}
