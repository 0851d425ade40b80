package outage

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"sqsgate/cmd/sqsload/internal/traffic"
	"sqsgate/cmd/sqsload/sqs"
	"sqsgate/internal/retry"
)

// settleTime is how long Lost waits for the counts of the queues to become complete.
const settleTime = 10 * time.Second

// Lost returns how many messages are neither deleted nor counted by their queues. lag returns how many publications
// have not reached their queues yet.
func (b *Backlogs) Lost(ctx context.Context, endpoint sqs.Endpoint, lag func(context.Context) (int64, error)) (int64, error) {
	conn, closeConn := traffic.Connect(ctx, endpoint, callTimeout)
	defer closeConn()

	deadline := time.Now().Add(settleTime)
	for {
		// The lag comes first, so that a publication that is delivered meanwhile is not missed.
		undelivered, lagErr := lag(ctx)
		left, countErr := b.count(conn)
		err := errors.Join(lagErr, countErr)

		lost := max(0, b.sent-b.deleted-undelivered-left)
		complete := err == nil && lost == 0
		if complete || time.Now().After(deadline) || !retry.Wait(ctx, time.Second, nil) {
			return lost, err
		}
	}
}

// count returns the number of messages in all queues.
func (b *Backlogs) count(conn *sqs.Conn) (total int64, err error) {
	names := []string{"ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible"}
	for _, queue := range b.queues {
		var out struct{ Attributes map[string]string }
		if err := conn.Call("GetQueueAttributes", map[string]any{"QueueUrl": queue.URL, "AttributeNames": names}, &out); err != nil {
			return 0, fmt.Errorf("counting %s: %w", queue.URL, err)
		}

		for _, name := range names {
			n, err := strconv.ParseInt(out.Attributes[name], 10, 64)
			if err != nil {
				return 0, fmt.Errorf("reading %s of %s: %w", name, queue.URL, err)
			}
			total += n
		}
	}
	return total, nil
}
