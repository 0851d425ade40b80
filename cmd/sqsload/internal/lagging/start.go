package lagging

import (
	"context"
	"errors"
	"fmt"
	"time"

	"sqsgate/cmd/sqsload/process"
	"sqsgate/cmd/sqsload/sqs"
)

// NewSubscriptions is the number of subscriptions in FirstDeliveries.
const NewSubscriptions = 100

// FirstDeliveries subscribes new queues to a new topic, each with ten partitions, and publishes 500 messages. It returns
// the time from the first publication to the last delivery, or a minute if that takes longer.
func FirstDeliveries(ctx context.Context, gateway *process.Server) (time.Duration, error) {
	const publishers, each = 20, 25
	c, err := newClient(gateway)
	if err != nil {
		return 0, err
	}
	tenPartitions := map[string]string{"YdbMinActivePartitions": "10"}
	targets := make([]target, NewSubscriptions)
	for i := range targets {
		targets[i] = target{name: fmt.Sprint("new-", i), attributes: tenPartitions}
	}
	topic, err := c.fanOut(ctx, "new", tenPartitions, targets...)
	if err != nil {
		return 0, err
	}
	began := time.Now()
	err = c.Each(ctx, publishers, func(_ context.Context, conn *sqs.Conn, _ int) error {
		for range each {
			if err := conn.Publish(topic, []byte("x")); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	_, err = until(ctx, time.Minute-time.Since(began), func() (bool, error) {
		// The other outcomes do not occur, because the subscriptions have no filter and their queues exist.
		n, err := gateway.Metric(ctx, "sqsgate_subscription_messages_total")
		if errors.Is(err, process.ErrNoMetric) { // the topic is not open yet
			return false, nil
		}
		return n >= NewSubscriptions*publishers*each, err
	})
	return time.Since(began), err
}
