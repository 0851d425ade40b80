package lagging

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"sqsgate/cmd/sqsload/internal/traffic"
	"sqsgate/cmd/sqsload/process"
	"sqsgate/cmd/sqsload/sqs"
	"sqsgate/internal/retry"
)

const (
	kib = 1 << 10
	mib = 1 << 20

	requestTimeout = 20 * time.Second
	pollInterval   = 100 * time.Millisecond
)

// client creates queues and topics on one server, and reads its metrics.
type client struct {
	traffic.Clients
	server *process.Server
	text   traffic.Text
}

func newClient(server *process.Server) (*client, error) {
	endpoint, err := sqs.ParseEndpoint(server.Endpoint(), false)
	if err != nil {
		return nil, err
	}
	clients := traffic.Clients{Endpoint: endpoint, Timeout: requestTimeout}
	return &client{Clients: clients, server: server, text: traffic.NewText(mib)}, nil
}

// target is a queue to create.
type target struct {
	name       string
	attributes map[string]string
}

// onePartition returns the attributes of a queue or topic that has a fixed write speed, in bytes per second.
func onePartition(speed int) map[string]string {
	return map[string]string{"YdbPartitionWriteSpeedBytes": strconv.Itoa(speed), "YdbMaxActivePartitions": "1"}
}

// fanOut creates a topic and the queues, and subscribes them.
func (c *client) fanOut(ctx context.Context, name string, attributes map[string]string, targets ...target) (topic sqs.Topic, err error) {
	err = c.Each(ctx, 1, func(_ context.Context, conn *sqs.Conn, _ int) error {
		topic, err = conn.CreateTopicWith(name, attributes)
		if err != nil {
			return err
		}
		for _, t := range targets {
			queue, err := conn.CreateQueue(t.name, t.attributes)
			if err != nil {
				return err
			}
			if err := conn.Subscribe(topic, queue); err != nil {
				return err
			}
		}
		return nil
	})
	return topic, err
}

// publish publishes a number of messages as fast as the topic accepts them.
func (c *client) publish(ctx context.Context, topic sqs.Topic, messages, size int) error {
	const connections = 4
	return c.Each(ctx, connections, func(_ context.Context, conn *sqs.Conn, i int) error {
		for n := i; n < messages; n += connections {
			if err := conn.Publish(topic, c.text.Body(size)); err != nil {
				return err
			}
		}
		return nil
	})
}

// delivered returns how many publications a queue has received since the server started.
func (c *client) delivered(ctx context.Context, topic, queue string) (int64, error) {
	series := fmt.Sprintf(`sqsgate_subscription_messages_total{outcome="delivered",queue=%q,sns_topic=%q}`, queue, topic)
	n, err := c.server.Metric(ctx, series)
	if errors.Is(err, process.ErrNoMetric) { // the topic is not open yet
		return 0, nil
	}
	return n, err
}

// until returns the time until done reports true, or limit if that takes longer.
func until(ctx context.Context, limit time.Duration, done func() (bool, error)) (time.Duration, error) {
	began := time.Now()
	for time.Since(began) < limit {
		ok, err := done()
		if ok || err != nil {
			return time.Since(began), err
		}
		if !retry.Wait(ctx, pollInterval, nil) {
			return 0, ctx.Err()
		}
	}
	return limit, nil
}

// pause waits for d.
func pause(ctx context.Context, d time.Duration) error {
	if d > 0 && !retry.Wait(ctx, d, nil) {
		return ctx.Err()
	}
	return nil
}
