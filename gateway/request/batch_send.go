package request

import (
	"context"
	"time"

	"sqsgate/codec"
	"sqsgate/gateway/api"
	"sqsgate/gateway/apierr"
	"sqsgate/gateway/broker"
	"sqsgate/internal/retry"
	"sqsgate/partition"
)

// SDKs retry a failed request, but never the failed entries of a successful one. This file has the rules by which
// SendMessageBatch and PublishBatch turn transient failures of entries into the failure of the request (ADR 57).

const (
	// resendWindow is how long the gateway keeps resending the throttled messages of a partly stored batch.
	resendWindow = 2 * time.Second
	// resendPause is the time before each resend.
	resendPause = 50 * time.Millisecond
)

// ErrPartlyThrottled fails a batch that was partly stored and partly throttled. It cannot be RequestThrottled, which
// promises that nothing was stored. sqsload recognizes the error by the word "throttled".
var ErrPartlyThrottled = api.Errorf(api.ServiceUnavailable,
	"A part of the batch was stored, and the rest was throttled. Send the batch again with the same deduplication IDs.")

// SendBatch stores and traces the messages of a batch. It returns their results, or an error if the request must fail.
// timeout is that of the whole request.
func (c *Call) SendBatch(ctx context.Context, b *broker.Broker, q *broker.Queue, messages []codec.Message, timeout time.Duration) ([]broker.Sent, error) {
	sent := b.Send(ctx, q, messages, cap(c.Body), partition.WriteOptions{Whole: true})
	result := c.resendThrottled(ctx, b, q, messages, sent, resendDeadline(ctx, timeout))

	c.traceSent(sent, messages)
	return sent, result.requestError(q.FIFO)
}

// resendDeadline returns when the last resend may begin. That is within the first half of the request's timeout,
// because a resend that timed out would leave it unknown whether the messages were stored, and would look like an
// outage.
func resendDeadline(ctx context.Context, timeout time.Duration) time.Time {
	window := resendWindow
	if deadline, ok := ctx.Deadline(); ok {
		window = min(window, time.Until(deadline)-timeout/2)
	}
	return time.Now().Add(window)
}

// resendThrottled sends the throttled messages of a partly stored batch again, until none is left or the deadline has
// passed. It updates the results in sent, and returns their summary. Without resends, a saturated queue would spend
// its rate limit on storing parts of batches that then fail as a whole. Like the first attempt, the resends continue if
// the client disconnects.
func (c *Call) resendThrottled(ctx context.Context, b *broker.Broker, q *broker.Queue, messages []codec.Message, sent []broker.Sent, deadline time.Time) sendSummary {
	result := summarizeSends(sent)
	for result.needsResend(q.FIFO) && time.Until(deadline) >= resendPause {
		if !retry.Wait(ctx, resendPause, nil) {
			break
		}

		var rest []codec.Message
		var indexes []int
		for i := range sent {
			if apierr.IsThrottled(sent[i].Err) {
				rest = append(rest, messages[i])
				indexes = append(indexes, i)
			}
		}

		// On a standard queue, a partly stored batch succeeds anyway, so every further stored entry helps. On a FIFO
		// queue, the request succeeds only if all remaining entries are stored.
		again := b.Send(ctx, q, rest, cap(c.Body), partition.WriteOptions{Whole: q.FIFO, Resent: true})
		for n, i := range indexes {
			sent[i] = again[n]
		}
		result = summarizeSends(sent)
	}
	return result
}

// sendSummary is what has become of the messages of a batch. It ignores permanent errors, which a retry would repeat.
type sendSummary struct {
	stored    bool  // some message is stored, perhaps by an earlier request
	throttled error // the error of a message that is certainly not stored
	failed    error // any other transient error of a message; that message may be stored
}

func summarizeSends(sent []broker.Sent) sendSummary {
	var summary sendSummary
	for i := range sent {
		switch err := sent[i].Err; {
		case err == nil:
			summary.stored = true
		case apierr.IsThrottled(err):
			summary.throttled = err
		case !apierr.FaultOf(apierr.SQS(err).Kind).Sender:
			summary.failed = err
		}
	}
	return summary
}

// needsResend reports whether the throttled messages should be sent again within the request. In a FIFO queue, they
// must not overtake a failed message of their group, which only the client's retry sends again.
func (s sendSummary) needsResend(fifo bool) bool {
	if fifo && s.failed != nil {
		return false
	}
	return s.stored && s.throttled != nil
}

// requestError returns the error of the whole request, or nil if each entry gets its own result.
func (s sendSummary) requestError(fifo bool) error {
	switch {
	case s.stored && !fifo: // Without deduplication, a retry would duplicate the stored messages.
		return nil
	case s.failed != nil:
		return s.failed
	case s.stored && s.throttled != nil:
		return ErrPartlyThrottled
	}
	return s.throttled
}
