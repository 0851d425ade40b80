package bench

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/internal/median"
	"sqsgate/cmd/sqsload/internal/traffic"
	"sqsgate/cmd/sqsload/load"
	"sqsgate/cmd/sqsload/process"
	"sqsgate/cmd/sqsload/report"
	"sqsgate/cmd/sqsload/sqs"
)

const (
	// roundTripLatency is long enough that the work on both ends adds little to a round trip.
	roundTripLatency     = 20 * time.Millisecond
	roundTripConnections = 16
	// coldQueues is how many queues of each kind the median of a first use is taken from.
	coldQueues  = 5
	coldTimeout = 15 * time.Second
)

func latencyFlag(latency time.Duration) string { return "--topicd-latency=" + latency.String() }

// shortOptions returns the options of a load whose rate is set by the latency. Such a rate varies
// little, so the run is shorter than others and is not repeated.
func (c *Command) shortOptions(server *process.Server, scenario load.Scenario, connections int) load.Options {
	o := c.Options(server)
	o.Scenario = scenario
	o.Connections = connections
	o.Warmup = c.Warmup / 2
	o.Duration = c.Duration / 4
	return o
}

// distance measures the throughput of one queue at several latencies. It compares it with the rate if every call took one
// round trip, which leaves out the disk sync, the wait for the next request to the topic server, and the wait for a core.
func (c *Command) distance(ctx context.Context, s *cli.Streams, b *report.Bench) error {
	for _, latency := range []time.Duration{2 * time.Millisecond, 10 * time.Millisecond, 40 * time.Millisecond} {
		err := c.withServer(ctx, func(server *process.Server) error {
			for _, connections := range []int{64, 512} {
				for _, scenario := range []load.Scenario{load.Send, load.Cycle} {
					if err := c.distantRun(ctx, s, server, latency, scenario, connections, b); err != nil {
						return err
					}
				}
			}
			return nil
		}, latencyFlag(latency))
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *Command) distantRun(ctx context.Context, s *cli.Streams, server *process.Server, latency time.Duration,
	scenario load.Scenario, connections int, b *report.Bench,
) error {
	o := c.shortOptions(server, scenario, connections)
	r, err := c.Load(ctx, s, o)
	if err != nil {
		return err
	}
	ceiling := float64(connections) / latency.Seconds()
	if scenario == load.Cycle {
		ceiling /= 3 // calls per message
	}
	b.Distant = append(b.Distant, report.Distant{LatencyMS: cli.Milliseconds(latency), Ceiling: ceiling, Run: r})
	return c.profile(ctx, s, server, o, fmt.Sprintf("%s-%s-%d", scenario, latency, connections))
}

// roundTrips measures how many round trips to the topic server each operation takes. That is its median duration divided by
// the latency, so it includes the time in the server and on the disk.
func (c *Command) roundTrips(ctx context.Context, s *cli.Streams, b *report.Bench) error {
	add := func(operation string, ms, target float64) {
		latency := cli.Milliseconds(roundTripLatency)
		b.RoundTrips = append(b.RoundTrips, report.RoundTrips{Operation: operation, LatencyMS: latency, Measured: ms / latency, Target: target})
	}
	return c.withServer(ctx, func(server *process.Server) error {
		o := c.shortOptions(server, load.Cycle, roundTripConnections)
		r, err := c.Load(ctx, s, o)
		if err != nil {
			return err
		}
		if err := cli.Verdict(r); err != nil {
			return err
		}
		for _, call := range []string{"send", "receive", "delete"} {
			add(fmt.Sprintf("%s, %d connections", call, roundTripConnections), r.Calls[call].P50MS, 1.25)
		}
		return firstUses(ctx, server, o.Endpoint, add)
	}, latencyFlag(roundTripLatency))
}

// firstUses measures the first use of new queues, and of queues that are not open. A queue opens
// in the same way after a restart, a takeover and an idle close, and a restart is the quickest to cause.
func firstUses(ctx context.Context, server *process.Server, endpoint sqs.Endpoint, add func(operation string, ms, target float64)) error {
	var standard, fifo [coldQueues]sqs.Queue
	measure := func(operation string, target float64, use func(conn *sqs.Conn, i int) error) error {
		ms, err := medianLatency(ctx, endpoint, use)
		if err != nil {
			return fmt.Errorf("%s: %w", operation, err)
		}
		add(operation, ms, target)
		return nil
	}
	err := measure("CreateQueue + first send + first receive", 14, func(conn *sqs.Conn, i int) (err error) {
		standard[i], err = createAndUse(conn, "cold-"+strconv.Itoa(i))
		return err
	})
	if err != nil {
		return err
	}
	_, err = medianLatency(ctx, endpoint, func(conn *sqs.Conn, i int) (err error) { // not reported
		if fifo[i], err = createAndUse(conn, "cold-"+strconv.Itoa(i)+".fifo"); err != nil {
			return err
		}
		backlog := slices.Repeat([]sqs.Outgoing{{Body: []byte("waiting")}}, 10)
		rejected, err := conn.SendBatch(standard[i], backlog)
		if len(rejected) > 0 {
			return fmt.Errorf("sending a backlog: %s", rejected[0].Code)
		}
		return err
	})
	if err != nil {
		return err
	}
	if err := server.Restart(ctx); err != nil {
		return err
	}
	return errors.Join(
		measure("first FIFO send after a restart", 8, func(conn *sqs.Conn, i int) error { return sendOne(conn, fifo[i], "second") }),
		measure("first receive after a restart", 8, func(conn *sqs.Conn, i int) error { return receiveOne(conn, standard[i]) }),
	)
}

// medianLatency calls use once for each cold queue, and returns the median duration in milliseconds.
func medianLatency(ctx context.Context, endpoint sqs.Endpoint, use func(conn *sqs.Conn, i int) error) (float64, error) {
	conn, closeConn := traffic.Connect(ctx, endpoint, coldTimeout)
	defer closeConn()
	var took [coldQueues]time.Duration
	for i := range took {
		began := time.Now()
		if err := use(conn, i); err != nil {
			return 0, err
		}
		took[i] = time.Since(began)
	}
	return cli.Milliseconds(median.High(took[:])), nil
}

// createAndUse creates a queue, sends a message and receives it. The message stays in flight.
func createAndUse(conn *sqs.Conn, name string) (sqs.Queue, error) {
	attributes := map[string]string{"VisibilityTimeout": "3600"}
	if strings.HasSuffix(name, ".fifo") {
		attributes["FifoQueue"] = "true"
	}
	q, err := conn.CreateQueue(name, attributes)
	if err != nil {
		return q, err
	}
	if err := sendOne(conn, q, "first"); err != nil {
		return q, err
	}
	return q, receiveOne(conn, q)
}

func sendOne(conn *sqs.Conn, q sqs.Queue, body string) error {
	m := sqs.Outgoing{Body: []byte(body)}
	if strings.HasSuffix(q.URL, ".fifo") {
		m.Group, m.Deduplication = m.Body, m.Body
	}
	return conn.Send(q, m)
}

func receiveOne(conn *sqs.Conn, q sqs.Queue) error {
	got, err := conn.Receive(q, 1, 5*time.Second, nil)
	if err == nil && len(got) == 0 {
		return fmt.Errorf("the message in %s was not delivered", q.URL)
	}
	return err
}
