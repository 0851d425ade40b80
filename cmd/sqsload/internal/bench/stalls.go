package bench

import (
	"context"
	"errors"
	"slices"
	"time"

	"sqsgate/cmd/sqsload/internal/backlog"
	"sqsgate/cmd/sqsload/process"
	"sqsgate/cmd/sqsload/report"
)

const (
	// The body cache is scaled down to one blob, which is the least that a read of a backlog returns.
	smallCache   = "--body-cache-bytes=8MiB"
	cacheBytes   = 8 << 20
	smallBacklog = cacheBytes / 4
	largeBacklog = cacheBytes * 10

	noStopDelay = "--stop-delay=0s"

	stallWindow = 30 * time.Second
	// anyWait is the target for the wait of any healthy message. One read can cost 8 s of the quota.
	anyWait = 10 * time.Second
	// cachedWait is the target once a backlog that fits into the cache has been read.
	cachedWait = time.Second
	// passedWait is the target after a takeover, for a backlog that the new owner need not read.
	passedWait = 3 * time.Second
)

// stallWorkload is a backlog with healthy messages beside it.
type stallWorkload struct {
	name     string
	bytes    int // of all bodies
	shape    backlog.Shape
	takeover time.Duration // the target for the worst wait after a takeover; 0 = no takeover
}

// noisyTenant is a backlog of one tenant. Six workers take 150 of its messages a second.
func noisyTenant(messages int) backlog.Shape {
	return backlog.Shape{Messages: messages, Group: "noisy", Work: 400 * time.Millisecond}
}

func stallWorkloads() []stallWorkload {
	blocked := backlog.Shape{Messages: 840, Group: "blocked", Blocked: true}
	backoff := backlog.Shape{Messages: 3200, PutOff: true}
	delays := backlog.Shape{Messages: 4000, Delayed: true}
	// No queue can be drained within a window and its patience.
	queues := backlog.Shape{Messages: 10_000, Queues: 10, Work: 500 * time.Millisecond}
	return []stallWorkload{
		{"noisy-tenant-small", smallBacklog, noisyTenant(20_000), passedWait},
		{"noisy-tenant-large", largeBacklog, noisyTenant(80_000), passedWait},
		{"blocked-group-small", smallBacklog, blocked, passedWait},
		{"blocked-group-large", largeBacklog, blocked, passedWait},
		{"backoff-small", smallBacklog, backoff, anyWait},
		{"backoff-large", largeBacklog, backoff, anyWait},
		{"delays-small", smallBacklog, delays, anyWait},
		{"delays-large", largeBacklog, delays, anyWait},
		{"ten-queues-small", smallBacklog, queues, 0},
		{"ten-queues-large", largeBacklog, queues, 0},
	}
}

func (w stallWorkload) bodyBytes() int { return w.bytes / w.shape.Messages }

// measure sends the backlog, calls filled and then ready, and runs the workload:
//
//  1. The workers start, and one healthy message proves that the gateway has passed the backlog.
//  2. If the backlog is delayed or put off, the workload waits until it begins to come due.
//  3. Two healthy messages a second are sent for the window.
//  4. The server stops on SIGTERM and starts again with an unused quota, and step 3 is repeated.
//
// It misses all its targets if step 1 reaches its time limit, or if a healthy message does not arrive. It cannot detect a
// loss within the backlog, because most of that stays in the queue.
func (w stallWorkload) measure(ctx context.Context, server *process.Server, filled, ready func()) (report.Quota, error) {
	onePass := time.Duration(w.bytes) * time.Second / readQuota
	o := backlog.StallOptions{
		Shape:     w.shape,
		Endpoint:  server.Endpoint(),
		BodyBytes: w.bodyBytes(),
		DueAfter:  onePass + 2*anyWait,
		PassLimit: 2*onePass + 2*anyWait, // Rereads may take half of the quota.
		Window:    stallWindow,
		Patience:  anyWait + time.Second,
	}
	var messageBytes float64
	if w.takeover > 0 {
		o.Takeover = func(ctx context.Context) (err error) {
			messageBytes, err = meanMessageBytes(ctx, server)
			if err != nil {
				return err
			}
			return server.RestartGracefully(ctx)
		}
	}
	stall, err := backlog.FillStall(ctx, o)
	if err != nil {
		return report.Quota{}, err
	}
	filled()
	ready()
	ran, err := stall.Run(ctx)
	if err != nil {
		return report.Quota{}, err
	}
	// A takeover resets the metrics.
	read, err := counter(ctx, server, w.chargedReads())
	return w.result(ran, messageBytes, read), err
}

// chargedReads returns the series of the bytes read from the backlog.
func (w stallWorkload) chargedReads() string {
	switch {
	case w.shape.Queues > 0:
		return chargedReadsOfAll
	case w.shape.Blocked:
		return chargedReadsOfAll + `{topic="/local/` + backlog.QueueName + `.fifo"}`
	}
	return chargedReads
}

// counter returns a counter of the server. Some series do not exist until they are above 0.
func counter(ctx context.Context, server *process.Server, name string) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, metricsTimeout)
	defer cancel()
	n, err := server.Metric(ctx, name)
	if errors.Is(err, process.ErrNoMetric) {
		return 0, nil
	}
	return n, err
}

// meanMessageBytes returns the mean size of the messages that were read, with their metadata.
func meanMessageBytes(ctx context.Context, server *process.Server) (float64, error) {
	bytes, err := counter(ctx, server, "sqsgate_topicd_read_bytes")
	if err != nil {
		return 0, err
	}
	messages, err := counter(ctx, server, "sqsgate_topicd_read_messages")
	return float64(bytes) / float64(max(messages, 1)), err
}

// stallSummary returns the report of a run without its rows.
func stallSummary(name string, messages, bodyBytes int, ran backlog.StallResult) report.Quota {
	q := report.Quota{
		Workload:     name,
		BacklogBytes: int64(messages * bodyBytes),
		Seconds:      ran.Elapsed.Seconds(),
		Errors:       ran.Errors,
		LastError:    ran.LastError,
		Ledger:       ran.Ledger,
		Stalled:      !ran.Passed,
	}
	for _, deleted := range ran.Deleted {
		q.DeliveredBytes += deleted * int64(bodyBytes)
	}
	return q
}

// result compares a run with the targets. messageBytes is the size of a message in the log. read is what the topic
// server charged since its last start.
func (w stallWorkload) result(ran backlog.StallResult, messageBytes float64, read int64) report.Quota {
	q := stallSummary(w.name, w.shape.Messages, w.bodyBytes(), ran)
	q.ReadBytes = read
	wait := report.QuotaRow{Name: "worst wait, s", Measured: ran.WorstWait.Seconds(), AtMost: anyWait.Seconds()}
	// The divisors are at least 1, because JSON has no infinity.
	span := messageBytes * float64(ran.LiveSpan)
	reread := report.QuotaRow{Name: "bytes read after the takeover / span", Measured: float64(read) / max(span, 1)}
	if w.bytes <= cacheBytes {
		wait.AtMost = cachedWait.Seconds()
		reread.AtMost = 1.5
	}
	if w.shape.Queues > 0 {
		share := float64(slices.Min(ran.Deleted)) / float64(max(slices.Max(ran.Deleted), 1))
		q.Add(report.QuotaRow{Name: "slowest queue / fastest", Measured: share, AtLeast: 0.5})
		q.Add(report.QuotaRow{Name: "bytes read per byte delivered", Measured: float64(read) / float64(max(q.DeliveredBytes, 1))})
	} else {
		q.Add(report.QuotaRow{Name: "time to pass the backlog, s", Measured: ran.FirstWait.Seconds()})
	}
	q.Add(wait)
	if w.takeover > 0 {
		q.Add(report.QuotaRow{Name: "worst wait after a takeover, s", Measured: ran.TakeoverWait.Seconds(), AtMost: w.takeover.Seconds()})
		q.Add(reread)
	}
	return q
}
