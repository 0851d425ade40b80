package bench

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/load"
	"sqsgate/cmd/sqsload/process"
	"sqsgate/cmd/sqsload/report"
	"sqsgate/internal/retry"
)

// wideGroups is the number of message groups in the rows that have groups.
const wideGroups = 10_000

// The kinds of queues in the benchmark of wide queues.
const (
	ungroupedQueue = "standard"
	groupedQueue   = "groups" // a standard queue whose messages have groups
	fifoQueue      = "fifo"
)

func wideRows() (rows []report.Wide) {
	for _, queue := range []string{ungroupedQueue, groupedQueue, fifoQueue} {
		for _, latency := range []time.Duration{0, roundTripLatency} {
			for _, scenario := range []load.Scenario{load.Send, load.SendBatch, load.Cycle} {
				rows = append(rows, report.Wide{Queue: queue, Scenario: string(scenario), LatencyMS: cli.Milliseconds(latency)})
			}
		}
	}
	return rows
}

// wide measures what a message costs on few and on many partitions. The runs of a row follow each other, because the
// machine's speed varies.
//
// The queues cannot split, and a FIFO queue has no limit on its messages per second. CPU times and write requests count from
// the end of the warm-up, and are divided by the messages that the gateway wrote in that time.
func (c *Command) wide(ctx context.Context, s *cli.Streams, b *report.Bench) error {
	for _, row := range wideRows() {
		if !c.wantsWorkload("wide", row.Name()) {
			continue
		}
		for _, partitions := range []int{1, 8, 32} {
			if err := c.measureWidth(ctx, s, &row, partitions); err != nil {
				return fmt.Errorf("%s, partition count %d: %w", row.Name(), partitions, err)
			}
		}
		b.Wide = append(b.Wide, row)
	}
	return nil
}

// measureWidth runs the load of a row on a new gateway and topic server, and appends to row.Costs.
func (c *Command) measureWidth(ctx context.Context, s *cli.Streams, row *report.Wide, partitions int) (err error) {
	latency := time.Duration(row.LatencyMS) * time.Millisecond
	topics, err := process.StartTopicd(ctx, c.Server, c.DataRoot, cli.QuotaOff, latencyFlag(latency))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, topics.Close()) }()
	gateway, err := topics.StartGateway(ctx, "--peer-secret="+rand.Text(), fifoRateOff)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, gateway.Close()) }()

	o := c.shortOptions(gateway, load.Scenario(row.Scenario), c.Connections)
	o.Warmup /= 2
	o.Partitions = partitions
	switch row.Queue {
	case groupedQueue:
		o.Tenants = wideGroups
	case fifoQueue:
		o.FIFO = true
		o.Groups = wideGroups
	}

	var cost report.WidthCost
	metered := o
	metered.Beside = func(ctx context.Context, _ func(string)) (err error) {
		cost, err = meterCost(ctx, gateway, topics, o.Warmup)
		return err
	}
	run, err := c.LoadOnPartitions(ctx, s, metered)
	if err != nil {
		return err
	}
	cost.Run = run
	row.Costs = append(row.Costs, cost)
	return c.profile(ctx, s, gateway, o, fmt.Sprintf("wide-%s-%d", row.Name(), partitions))
}

// meterCost returns the cost of a message from the end of the warm-up until ctx ends.
func meterCost(ctx context.Context, gateway, topics *process.Server, warmup time.Duration) (report.WidthCost, error) {
	retry.Wait(ctx, warmup, nil)
	before, beforeErr := readWork(ctx, gateway, topics)
	<-ctx.Done()
	after, afterErr := readWork(ctx, gateway, topics)

	messages := float64(max(1, after.messages-before.messages))
	return report.WidthCost{
		GatewayMicros: float64((after.gateway - before.gateway).Microseconds()) / messages,
		StorageMicros: float64((after.storage - before.storage).Microseconds()) / messages,
		Writes:        float64(after.writes-before.writes) / messages,
	}, errors.Join(beforeErr, afterErr)
}

// work is what a gateway and its topic server have done since they started.
type work struct {
	gateway, storage time.Duration // CPU time; 0 without /proc, which the table shows
	messages, writes int64
}

func readWork(ctx context.Context, gateway, topics *process.Server) (work, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), coldTimeout)
	defer cancel()

	messages, messagesErr := gateway.Metric(ctx, "sqsgate_partition_request_messages_sum")
	w := work{messages: messages}
	w.gateway, _ = process.CPU(gateway.PID())
	w.storage, _ = process.CPU(topics.PID())
	requests, requestsErr := gateway.Metric(ctx, "sqsgate_partition_request_messages_count")
	appends, appendsErr := gateway.Metric(ctx, "sqsgate_journal_appends_total")
	w.writes = requests + appends
	return w, errors.Join(messagesErr, requestsErr, appendsErr)
}
