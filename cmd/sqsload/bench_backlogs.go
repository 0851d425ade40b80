package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"sqsgate/cmd/sqsload/internal/outage"
	"sqsgate/cmd/sqsload/report"
)

const (
	// backlogsPrefix begins a value of --only that selects some workloads of this benchmark.
	backlogsPrefix = "backlogs/"
	// backlogsMiB is the memory that the gateway has, and the target for its peak.
	backlogsMiB = 512
	// healthySeconds is the target for the waits of the healthy queue.
	healthySeconds = 1
)

var errBacklogsMissed = errors.New("the backlogs benchmark has missed a target")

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
	return append(all, backlogsWorkload{standard, cloudTakeover}, backlogsWorkload{fifo, cloudTakeover})
}

func (w backlogsWorkload) name() string {
	kind := "standard"
	if w.FIFO {
		kind = "fifo"
	}
	return fmt.Sprintf("%s-%dx%d-%s", w.deployment, w.Queues, w.Partitions, kind)
}

// selectedBy reports whether a value of --only selects the workload.
func (w backlogsWorkload) selectedBy(only string) bool {
	prefix, found := strings.CutPrefix(only, backlogsPrefix)
	return only == "backlogs" || found && strings.HasPrefix(w.name(), prefix)
}

// checkBacklogsSelection rejects a value of --only that selects no workload.
func checkBacklogsSelection(only string) error {
	var names []string
	for _, w := range backlogsWorkloads() {
		if w.selectedBy(only) {
			return nil
		}
		names = append(names, w.name())
	}
	return usageError{fmt.Errorf("--only: %q selects no workload; want %s", only, strings.Join(names, ", "))}
}

// backlogs measures the memory of a gateway that starts in front of many backlogs. Each workload runs once and alone.
func (c *benchCommand) backlogs(ctx context.Context, _ *streams, b *report.Bench) error {
	for _, w := range backlogsWorkloads() {
		if len(c.Only) > 0 && !slices.ContainsFunc(c.Only, w.selectedBy) {
			continue
		}

		w.TotalBytes = int64(float64(w.TotalBytes) * c.BacklogScale)
		measured, err := c.measureBacklogs(ctx, w)
		if err != nil {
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
		Stalled:        run.Unserved > 0,
	}

	if run.peakBytes > 0 { // It is unknown without /proc.
		q.Add(report.QuotaRow{Name: "peak memory, MiB", Measured: float64(run.peakBytes) / (1 << 20), AtMost: backlogsMiB})
	}
	q.Add(report.QuotaRow{Name: "bytes read per byte delivered", Measured: float64(q.ReadBytes) / float64(max(1, q.DeliveredBytes))})
	q.Add(report.QuotaRow{Name: "longest healthy wait, s", Measured: run.HealthyWait.Seconds(), AtMost: healthySeconds})
	q.Add(report.QuotaRow{Name: "all queues served after, s", Measured: run.FirstWait.Seconds()})
	return q
}

// missesTarget reports whether a workload has missed any of its targets.
func missesTarget(q report.Quota) bool {
	return slices.ContainsFunc(q.Rows, func(row report.QuotaRow) bool { return row.Verdict == "missed" })
}
