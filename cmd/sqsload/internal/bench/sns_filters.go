package bench

import (
	"context"
	"errors"
	"fmt"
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
)

// filters measures a topic with many subscriptions, of which only the first matches the publications.
func (c *Command) filters(ctx context.Context, _ *cli.Streams, b *report.Bench) error {
	f := &report.Filters{Subscriptions: filteredSubscriptions}
	return c.withFanOut(ctx, &report.FanOut{Action: "Publish"}, func(ctx context.Context, r *fanOutRun) error {
		if err := r.addIdleSubscriptions(ctx, f); err != nil {
			return err
		}
		for _, rate := range []int{5, 100} {
			count := max(1, int(c.Duration.Seconds()*float64(rate)))
			before, _ := process.CPU(r.server.PID()) // 0 without /proc, which the table shows
			if err := r.paced(ctx, count, rate); err != nil {
				return err
			}
			after, _ := process.CPU(r.server.PID())
			f.Loads = append(f.Loads, report.FilteredLoad{PerSecond: rate, ServerMicros: float64((after - before).Microseconds()) / float64(count)})
		}

		b.Filters = f
		return nil
	})
}

// addIdleSubscriptions measures what the other subscriptions add to a server that already has all
// queues and the first subscription.
func (r *fanOutRun) addIdleSubscriptions(ctx context.Context, filters *report.Filters) error {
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
	matching := r.topic.WithAttribute("queue", "0")
	r.queues = queues[:1]
	r.send = func(conn *sqs.Conn, body []byte) error { return conn.Publish(matching, body) }

	var memory, live, sessions [2]int64
	for step := range memory {
		err := forAll(func(conn *sqs.Conn, i int) error {
			if min(i, 1) != step {
				return nil
			}
			return conn.SubscribeFiltered(r.topic, queues[i], fmt.Sprintf(`{"queue":["%d"]}`, i))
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
