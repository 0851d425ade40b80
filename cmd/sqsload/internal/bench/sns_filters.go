package bench

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"time"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/process"
	"sqsgate/cmd/sqsload/report"
	"sqsgate/cmd/sqsload/sqs"
	"sqsgate/internal/retry"
)

const (
	filteredSubscriptions = 1000
	setupConnections      = 20
	// A server is idle once it uses at most idleCPU in a second. It gets idleSeconds to reach that.
	idleCPU     = 100 * time.Millisecond
	idleSeconds = 180
	// The two scopes are compared with JSON messages of routedBytes, at routedRate per second.
	routedBytes, routedRate = 10 << 10, 100
)

// filters measures a topic with many subscriptions, of which only the first matches the publications.
func (c *Command) filters(ctx context.Context, _ *cli.Streams, b *report.Bench) error {
	f := &report.Filters{Subscriptions: filteredSubscriptions}
	err := c.withFanOut(ctx, &report.FanOut{Action: "Publish"}, func(ctx context.Context, r *fanOutRun) (err error) {
		matching := r.topic.WithAttribute("queue", "0")
		r.send = func(conn *sqs.Conn, body []byte) error { return conn.Publish(matching, body) }
		if err := r.addIdleSubscriptions(ctx, "MessageAttributes", f); err != nil {
			return err
		}
		for _, rate := range []int{5, 100} {
			micros, err := r.pacedCPU(ctx, c.Duration, rate)
			if err != nil {
				return err
			}
			f.Loads = append(f.Loads, report.FilteredLoad{PerSecond: rate, ServerMicros: micros})
		}

		r.publishOrders()
		f.ByAttributeMicros, err = r.pacedCPU(ctx, c.Duration, routedRate)
		return err
	})
	if err != nil {
		return err
	}

	b.Filters = f
	return c.withFanOut(ctx, &report.FanOut{Action: "Publish"}, func(ctx context.Context, r *fanOutRun) (err error) {
		r.publishOrders()
		if err := r.addIdleSubscriptions(ctx, "MessageBody", new(report.Filters)); err != nil {
			return err
		}
		f.ByBodyMicros, err = r.pacedCPU(ctx, c.Duration, routedRate)
		return err
	})
}

// publishOrders makes the run publish a JSON message whose body and attribute both name the first queue.
func (r *fanOutRun) publishOrders() {
	order := []byte(`{"queue":"0","items":[{}`)
	for i := 0; len(order) < routedBytes; i++ {
		order = fmt.Appendf(order, `,{"sku":"sku-%d","quantity":%[1]d,"price":1.5}`, i)
	}
	escaped := []byte(url.QueryEscape(string(order) + "]}"))
	matching := r.topic.WithAttribute("queue", "0")
	r.send = func(conn *sqs.Conn, _ []byte) error { return conn.Publish(matching, escaped) }
}

// pacedCPU returns the server's CPU time per message, in microseconds, at a rate per second.
func (r *fanOutRun) pacedCPU(ctx context.Context, duration time.Duration, rate int) (float64, error) {
	count := max(1, int(duration.Seconds()*float64(rate)))
	before, _ := process.CPU(r.server.PID()) // 0 without /proc, which the table shows
	err := r.paced(ctx, count, rate)
	after, _ := process.CPU(r.server.PID())
	return float64((after - before).Microseconds()) / float64(count), err
}

// addIdleSubscriptions measures what the other subscriptions add to a server that already has all
// queues and the first subscription.
func (r *fanOutRun) addIdleSubscriptions(ctx context.Context, scope string, filters *report.Filters) error {
	queues := make([]sqs.Queue, filteredSubscriptions)
	forAll := func(use func(conn *sqs.Conn, i int) error) error {
		return r.clients.Each(ctx, setupConnections, func(_ context.Context, conn *sqs.Conn, i int) (err error) {
			for ; err == nil && i < len(queues); i += setupConnections {
				err = use(conn, i)
			}
			return err
		})
	}
	err := forAll(func(conn *sqs.Conn, i int) (err error) {
		queues[i], err = conn.CreateQueue("filtered-"+strconv.Itoa(i), nil)
		return err
	})
	if err != nil {
		return err
	}
	r.queues = queues[:1]

	var memory, live, sessions [2]int64
	for step := range memory {
		err := forAll(func(conn *sqs.Conn, i int) error {
			if min(i, 1) != step {
				return nil
			}
			return conn.SubscribeFiltered(r.topic, queues[i], fmt.Sprintf(`{"queue":["%d"]}`, i), scope)
		})
		if err != nil {
			return err
		}
		if err := r.paced(ctx, 1, 1); err != nil { // opens whatever a delivery needs
			return err
		}
		memory[step], _ = process.Resident(r.server.PID())
		if live[step], err = r.server.LiveBytes(ctx); err != nil {
			return err
		}
		if sessions[step], err = r.server.Sessions(ctx); err != nil {
			return err
		}
	}
	filters.ExtraBytes = memory[1] - memory[0]
	filters.ExtraLiveBytes = live[1] - live[0]
	filters.ExtraStreams = sessions[1] - sessions[0]
	return nil
}

// paced sends count messages at a rate per second. It then waits until they are delivered and the
// server is idle, because subscriptions that do not match can still be working.
func (r *fanOutRun) paced(ctx context.Context, count, rate int) error {
	return r.clients.Each(ctx, 1, func(ctx context.Context, conn *sqs.Conn, _ int) error {
		began := time.Now()
		for i := range count {
			if !retry.Wait(ctx, time.Until(began.Add(time.Duration(i)*time.Second/time.Duration(rate))), nil) {
				return ctx.Err()
			}
			if err := r.send(conn, r.body()); err != nil {
				return err
			}
			r.sent.Add(1)
		}
		if err := r.awaitAll(ctx, conn, r.queues[0]); err != nil {
			return err
		}
		for range idleSeconds {
			before, _ := process.CPU(r.server.PID())
			if !retry.Wait(ctx, time.Second, nil) {
				return ctx.Err()
			}
			if after, _ := process.CPU(r.server.PID()); after-before <= idleCPU {
				return nil
			}
		}
		return errors.New("the server did not become idle after the last delivery")
	})
}
