package bench

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/internal/median"
	"sqsgate/cmd/sqsload/internal/traffic"
	"sqsgate/cmd/sqsload/process"
	"sqsgate/cmd/sqsload/report"
	"sqsgate/cmd/sqsload/sqs"
	"sqsgate/internal/retry"
)

const (
	// deliverySamples is how many messages the median time of a delivery is taken from.
	deliverySamples = 11
	// deliveryTimeout bounds the wait for the next delivery, not for all of them.
	deliveryTimeout = 20 * time.Second
	deliveryPoll    = 50 * time.Millisecond
)

// fanOut compares Publish with SendMessage. Each run has a new server, so that it does not pay for
// the compactions of another, and the rows take turns. Subscriptions have the JSON envelope and no filter. A run fails
// unless every queue gets exactly the acknowledged messages.
func (c *Command) fanOut(ctx context.Context, _ *cli.Streams, b *report.Bench) error {
	rows := []report.FanOut{{Action: "SendMessage", Queues: 1}, {Action: "Publish"}, {Action: "Publish", Queues: 1}, {Action: "Publish", Queues: 10}}
	runs := make([][]report.FanOut, len(rows))
	for range c.Repeat {
		for i, row := range rows {
			if err := c.withFanOut(ctx, &row, c.fanOutCPU); err != nil {
				return err
			}
			runs[i] = append(runs[i], row)
		}
	}
	for i := range rows {
		rows[i] = report.MedianFanOut(runs[i])
		if rows[i].Queues == 0 {
			continue
		}
		if err := c.withFanOut(ctx, &rows[i], deliveryRoundTrips, latencyFlag(roundTripLatency)); err != nil {
			return err
		}
	}
	b.FanOut = rows
	return nil
}

// fanOutRun is a server with the topic and the queues of one row.
type fanOutRun struct {
	row     *report.FanOut
	server  *process.Server
	clients traffic.Clients
	topic   sqs.Topic
	queues  []sqs.Queue
	send    func(conn *sqs.Conn, body []byte) error
	text    traffic.Text
	size    int // of a body
	sent    atomic.Int64
}

func (c *Command) withFanOut(ctx context.Context, row *report.FanOut, measure func(context.Context, *fanOutRun) error, flags ...string) error {
	err := c.withServer(ctx, func(server *process.Server) error {
		o := c.Options(server)
		clients := traffic.Clients{Endpoint: o.Endpoint, Timeout: deliveryTimeout}
		r := &fanOutRun{row: row, server: server, clients: clients, text: traffic.NewText(1<<20 + o.BodyBytes), size: o.BodyBytes}
		if err := r.clients.Each(ctx, 1, func(_ context.Context, conn *sqs.Conn, _ int) error { return r.create(conn) }); err != nil {
			return err
		}
		return measure(ctx, r)
	}, flags...)
	if err != nil {
		return fmt.Errorf("%s to %d queues: %w", row.Action, row.Queues, err)
	}
	return nil
}

func (r *fanOutRun) create(conn *sqs.Conn) error {
	for i := range r.row.Queues {
		q, err := conn.CreateQueue("fan-out-"+strconv.Itoa(i), nil)
		if err != nil {
			return err
		}
		r.queues = append(r.queues, q)
	}
	if r.row.Action == "SendMessage" {
		r.send = func(conn *sqs.Conn, body []byte) error { return conn.Send(r.queues[0], sqs.Outgoing{Body: body}) }
		return nil
	}
	topic, err := conn.CreateTopic("fan-out", nil)
	for i := 0; err == nil && i < len(r.queues); i++ {
		err = conn.Subscribe(topic, r.queues[i])
	}
	r.topic = topic
	r.send = func(conn *sqs.Conn, body []byte) error { return conn.Publish(topic, body) }
	return err
}

func (r *fanOutRun) body() []byte { return r.text.Body(r.size) }

// fanOutCPU measures the server's CPU time per call, including delivery.
func (c *Command) fanOutCPU(ctx context.Context, r *fanOutRun) error {
	if err := r.load(ctx, c.Connections, c.Warmup/8); err != nil {
		return err
	}
	began := time.Now()
	sentBefore := r.sent.Load()
	cpuBefore, _ := process.CPU(r.server.PID()) // 0 without /proc, which the table shows
	if err := r.load(ctx, c.Connections, c.Duration/4); err != nil {
		return err
	}
	cpu, _ := process.CPU(r.server.PID())
	calls := float64(r.sent.Load() - sentBefore)
	r.row.ServerMicros = float64((cpu - cpuBefore).Microseconds()) / calls
	r.row.PerSecond = calls / time.Since(began).Seconds()
	return nil
}

// load sends for a time, and then waits until every queue has every message.
func (r *fanOutRun) load(ctx context.Context, connections int, duration time.Duration) error {
	end := time.Now().Add(duration)
	err := r.clients.Each(ctx, connections, func(_ context.Context, conn *sqs.Conn, _ int) error {
		for more := true; more; more = time.Now().Before(end) {
			if err := r.send(conn, r.body()); err != nil {
				return err
			}
			r.sent.Add(1)
		}
		return nil
	})
	for i := 0; err == nil && i < len(r.queues); i++ {
		err = r.clients.Each(ctx, 1, func(ctx context.Context, conn *sqs.Conn, _ int) error { return r.awaitAll(ctx, conn, r.queues[i]) })
	}
	return err
}

// awaitAll fails if a queue gets too many messages, or stops getting the missing ones.
func (r *fanOutRun) awaitAll(ctx context.Context, conn *sqs.Conn, q sqs.Queue) error {
	want := int(r.sent.Load())
	highest := 0
	progress := time.Now()
	for {
		have, err := conn.Visible(q)
		stalled := have <= highest && time.Since(progress) > deliveryTimeout
		switch {
		case err != nil || have == want:
			return err
		case have > want || stalled:
			return fmt.Errorf("%s has %d messages, but %d were acknowledged", q.URL, have, want)
		case have > highest:
			highest = have
			progress = time.Now()
		}
		if !retry.Wait(ctx, deliveryPoll, nil) {
			return ctx.Err()
		}
	}
}

// deliveryRoundTrips sends one message at a time while every queue has a long poll waiting. The
// first message opens the queues and is slower, which does not affect the median.
func deliveryRoundTrips(ctx context.Context, r *fanOutRun) error {
	var took [deliverySamples]time.Duration
	for i := range took {
		body := r.body()
		var sent time.Time
		received := make([]time.Time, len(r.queues))
		err := r.clients.Each(ctx, len(r.queues)+1, func(ctx context.Context, conn *sqs.Conn, n int) (err error) {
			if n < len(r.queues) {
				received[n], err = awaitOne(conn, r.queues[n], body)
				return err
			}
			if !retry.Wait(ctx, 3*roundTripLatency, nil) { // until the polls are waiting
				return ctx.Err()
			}
			sent = time.Now()
			return r.send(conn, body)
		})
		if err != nil {
			return err
		}
		took[i] = slices.MaxFunc(received, time.Time.Compare).Sub(sent)
	}
	r.row.LatencyMS = cli.Milliseconds(roundTripLatency)
	r.row.RoundTrips = cli.Milliseconds(median.High(took[:])) / r.row.LatencyMS
	return nil
}

// awaitOne receives and deletes the only message of a queue, and returns when it arrived.
func awaitOne(conn *sqs.Conn, q sqs.Queue, body []byte) (time.Time, error) {
	got, err := conn.Receive(q, 10, deliveryTimeout, nil)
	arrived := time.Now()
	if err != nil {
		return arrived, err
	}
	if len(got) != 1 || !bytes.Contains(got[0].Body, body) {
		return arrived, fmt.Errorf("%s returned %d messages instead of the one that was sent", q.URL, len(got))
	}
	return arrived, conn.Delete(q, got[0].Receipt)
}
