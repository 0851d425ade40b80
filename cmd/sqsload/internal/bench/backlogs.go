package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/internal/ledger"
	"sqsgate/cmd/sqsload/internal/outage"
	"sqsgate/cmd/sqsload/report"
)

const (
	// backlogsMiB is the memory that the gateway has, and the target for its peak.
	backlogsMiB = 512
	// healthySeconds is the target for the waits of the healthy queue. They depend on the machine, so a miss is only reported.
	healthySeconds = 1
	// stallTime is the wait of the healthy queue that counts as a stall on any machine.
	stallTime = 10 * time.Second

	peakRow = "peak memory, MiB"
)

var errBacklogsMissed = errors.New("the backlogs benchmark has exceeded its memory, lost a message or stalled")

// deployment says where a gateway's topics are, and how it comes to serve the backlogs.
type deployment string

const (
	embeddedRestart deployment = "embedded"
	cloudRestart    deployment = "cloud"
	cloudTakeover   deployment = "takeover"
)

// backlogsWorkload is a set of backlogs in a deployment.
type backlogsWorkload struct {
	outage.Shape
	deployment deployment
}

func backlogsWorkloads() (all []backlogsWorkload) {
	standard := outage.Shape{Queues: 4, Partitions: 10, BodyBytes: 1000, TotalBytes: 360 << 20}
	fifo := standard
	fifo.FIFO = true
	shapes := []outage.Shape{
		{Queues: 1, Partitions: 10, BodyBytes: 200, TotalBytes: 100 << 20},
		standard,
		{Queues: 300, Partitions: 1, BodyBytes: 1000, TotalBytes: 300 << 20},
		{Queues: 1, Partitions: 100, BodyBytes: 1000, TotalBytes: 300 << 20},
		fifo,
	}

	for _, d := range []deployment{cloudRestart, embeddedRestart} {
		for _, shape := range shapes {
			all = append(all, backlogsWorkload{shape, d})
		}
	}

	tiny := outage.Shape{Queues: 2, Partitions: 10, Records: outage.TinyRecords, BodyBytes: 50, TotalBytes: 180 << 20}
	compressed := outage.Shape{Queues: 1, Partitions: 10, Records: outage.GzipPublications, BodyBytes: 8000, TotalBytes: 90 << 20}
	mixed := outage.Shape{Queues: 4, Partitions: 10, Records: outage.MixedRecords, BodyBytes: 200, TotalBytes: 380 << 20}
	for _, shape := range []outage.Shape{tiny, compressed, mixed} {
		all = append(all, backlogsWorkload{shape, cloudRestart})
	}

	return append(all, backlogsWorkload{standard, cloudTakeover}, backlogsWorkload{fifo, cloudTakeover})
}

func (w backlogsWorkload) name() string {
	kind := cmp.Or(string(w.Records), "standard")
	if w.FIFO {
		kind = "fifo"
	}
	return fmt.Sprintf("%s-%dx%d-%s", w.deployment, w.Queues, w.Partitions, kind)
}

// backlogs measures the memory of a gateway that starts in front of many backlogs. Each workload runs once and alone.
//
// That gateway is told how much memory it has, but no limit is enforced. Its metrics are scraped, and then one worker starts
// for each queue. The workers take only a part of the backlogs, so most of the bytes read are the readahead.
func (c *Command) backlogs(ctx context.Context, _ *cli.Streams, b *report.Bench) error {
	for _, w := range backlogsWorkloads() {
		if !c.wantsWorkload("backlogs", w.name()) {
			continue
		}

		w.TotalBytes = int64(float64(w.TotalBytes) * c.BacklogScale)
		measured, err := c.measureBacklogs(ctx, w)
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return fmt.Errorf("%s: %w", w.name(), err)
		}
		b.Backlogs = append(b.Backlogs, w.result(measured))
	}
	return nil
}

// result compares a run with the targets.
func (w backlogsWorkload) result(run backlogsRun) report.Quota {
	q := report.Quota{
		Workload:       w.name(),
		BacklogBytes:   w.TotalBytes,
		Seconds:        run.Elapsed.Seconds(),
		DeliveredBytes: run.DeliveredBytes,
		ReadBytes:      run.readBytes,
		Errors:         run.Errors,
		LastError:      run.LastError,
		Stalled:        run.Unserved > 0 || run.HealthyWait > stallTime,
		Ledger:         ledger.Result{Lost: run.lost},
	}

	if run.peakBytes > 0 { // Both are unknown without /proc.
		q.Add(report.QuotaRow{Name: peakRow, Measured: float64(run.peakBytes) / (1 << 20), AtMost: backlogsMiB})
		q.Add(report.QuotaRow{Name: "CPU time, s", Measured: run.cpu.Seconds()})
	}
	q.Add(report.QuotaRow{Name: "bytes read per byte delivered", Measured: float64(q.ReadBytes) / float64(max(1, q.DeliveredBytes))})
	q.Add(report.QuotaRow{Name: "longest healthy wait, s", Measured: run.HealthyWait.Seconds(), AtMost: healthySeconds})
	q.Add(report.QuotaRow{Name: "all queues served after, s", Measured: run.FirstWait.Seconds()})
	return q
}

// showsFault reports whether a workload has exceeded its memory, lost a message or stalled.
func showsFault(q report.Quota) bool {
	exceedsMemory := func(row report.QuotaRow) bool { return row.Name == peakRow && row.Measured > row.AtMost }
	return q.Stalled || q.Ledger.Lost > 0 || slices.ContainsFunc(q.Rows, exceedsMemory)
}
