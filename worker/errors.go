package worker

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

var (
	// ErrLeaseLost is the cancellation cause of a handler's context when the Worker has
	// lost the message's lease. Another receiver may have received the message.
	ErrLeaseLost = errors.New("message lease lost")
	// ErrStopping is the cancellation cause of a handler's context when the Worker is
	// stopping and Options.StopTimeout has passed.
	ErrStopping = errors.New("the worker is stopping")
	// ErrHandlerTimeout is the cancellation cause of a handler's context when
	// Options.HandlerTimeout has passed.
	ErrHandlerTimeout = errors.New("the handler has timed out")
	// ErrAbandoned is returned by Run when handlers did not return after their contexts
	// were cancelled.
	ErrAbandoned = errors.New("handlers did not return after cancellation")
	// ErrIncompleteRedrive is returned by New if only one of Options.MaxAttempts and
	// Options.DeadLetterQueue is set.
	ErrIncompleteRedrive = errors.New("a redrive policy needs both MaxAttempts and DeadLetterQueue")
	// ErrClosed is returned by Run after Close, and by a second call of Run.
	ErrClosed = errors.New("the worker is closed or already running")
)

// entryError is the failure of one entry of a batch. If sender is set, the request was
// at fault and a retry would fail too.
type entryError struct {
	code, text string
	sender     bool
}

func (e *entryError) Error() string { return fmt.Sprintf("%s: %s", e.code, e.text) }

// ErrorCode lets the SDK's error classification apply to batch entries.
func (e *entryError) ErrorCode() string { return e.code }

func failedEntry(f types.BatchResultErrorEntry) *entryError {
	return &entryError{code: aws.ToString(f.Code), text: aws.ToString(f.Message), sender: f.SenderFault}
}

// rejected reports whether SQS rejected a batch entry: the receipt handle is no longer
// valid, or the message is deleted or not in flight.
func rejected(err error) bool {
	e, ok := errors.AsType[*entryError](err)
	if !ok {
		return false
	}
	switch e.code { // not every server sets SenderFault
	case "ReceiptHandleIsInvalid", "InvalidParameterValue", "MessageNotInflight", "AWS.SimpleQueueService.MessageNotInflight":
		return true
	}
	return e.sender && !throttled(err)
}

// permanent reports whether err is not worth retrying.
func permanent(err error) bool {
	if rejected(err) {
		return true
	}
	var response interface{ HTTPStatusCode() int }
	if !errors.As(err, &response) || throttled(err) {
		return false
	}
	switch status := response.HTTPStatusCode(); status {
	case http.StatusRequestTimeout, http.StatusTooManyRequests: // a proxy sends these without an SQS error code
		return false
	default:
		return status >= http.StatusBadRequest && status < http.StatusInternalServerError
	}
}

func throttled(err error) bool {
	if _, ok := errors.AsType[*types.OverLimit](err); ok {
		return true
	}
	var coded interface{ ErrorCode() string }
	if !errors.As(err, &coded) {
		return false
	}
	_, ok := retry.DefaultThrottleErrorCodes[coded.ErrorCode()]
	return ok
}

func queueGone(err error) bool {
	_, gone := errors.AsType[*types.QueueDoesNotExist](err)
	return gone
}
