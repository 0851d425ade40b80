package bench

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"time"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/load"
	"sqsgate/cmd/sqsload/process"
	"sqsgate/cmd/sqsload/report"
)

// fifoRateOff lifts the limit on the messages per second of a FIFO partition, so that the gateway itself is measured.
const fifoRateOff = "--fifo-messages-per-second-per-partition=1000000"

// shards measures each gateway's CPU time on one busy queue. The rows take turns, so that a change in
// the machine's speed affects all of them.
func (c *Command) shards(ctx context.Context, s *cli.Streams, b *report.Bench) error {
	for _, fifo := range []bool{false, true} {
		rows := []report.Sharded{{Gateways: 1, Shards: 1}, {Gateways: 4, Shards: 1}, {Gateways: 4, Shards: 4}}
		runs := make([][]report.Sharded, len(rows))
		for range c.Repeat {
			for i, row := range rows {
				row.FIFO = fifo
				if err := c.measureGateways(ctx, s, &row); err != nil {
					return err
				}
				runs[i] = append(runs[i], row)
			}
		}
		for _, repeats := range runs {
			b.Sharded = append(b.Sharded, report.MedianSharded(repeats))
		}
	}
	return nil
}

// measureGateways runs the load of a row on new gateways, which share a separate topic server.
func (c *Command) measureGateways(ctx context.Context, s *cli.Streams, row *report.Sharded) (err error) {
	topics, err := process.StartTopicd(ctx, c.Server, c.DataRoot, cli.QuotaOff)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, topics.Close()) }()
	gateways := make([]*process.Server, row.Gateways)
	secret := rand.Text()
	var o load.Options
	for i := range gateways {
		g, startErr := topics.StartGateway(ctx, "--peer-secret="+secret, fifoRateOff)
		if startErr != nil {
			return startErr
		}
		defer func() { err = errors.Join(err, g.Close()) }()
		others := o.Others
		if i > 0 {
			others = append(others, o.Endpoint)
		}
		o = c.Options(g)
		gateways[i] = g
		o.Others = others
	}
	o.Scenario = load.CycleBatch
	o.Warmup = c.Warmup
	o.Duration = c.Duration
	o.FIFO = row.FIFO
	o.Partitions = report.ShardedPartitions
	o.Shards = row.Shards
	used := make([]time.Duration, len(gateways))
	for i, g := range gateways {
		used[i], _ = process.CPU(g.PID()) // 0 without /proc, which the table shows
	}
	if row.Run, err = c.Load(ctx, s, o); err != nil {
		return err
	}
	row.Micros = nil
	for i, g := range gateways {
		now, _ := process.CPU(g.PID())
		row.Micros = append(row.Micros, float64((now-used[i]).Microseconds())/float64(max(1, row.Run.Ledger.Sent)))
	}
	slices.Sort(row.Micros)
	return nil
}
