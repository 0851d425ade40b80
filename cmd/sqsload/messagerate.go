package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/internal/course"
	"sqsgate/cmd/sqsload/internal/payload"
	"sqsgate/cmd/sqsload/load"
	"sqsgate/cmd/sqsload/report"
	"sqsgate/cmd/sqsload/series"
)

const (
	maxProbeDuration = 30 * time.Second
	probeBodyBytes   = 80
	// probeFactor is how much more the probe offers than a partition needs. That uses up a burst within a second.
	probeFactor = 3
	// usualProbeRate, in messages per second, also finds the default limit if the load is well below it.
	usualProbeRate = 2000
	// maxProbeFactor keeps the probe of a light load light. A limit that it misses is far above that load.
	maxProbeFactor = 10
	// minProbeRate gives each interval enough sends.
	minProbeRate = 50
	// maxSingleRate is the highest rate that the probe offers without batches. A low limit admits batches too unevenly.
	maxSingleRate = 200

	// unknownRateNote begins the note of a probe that failed.
	unknownRateNote = "The message rate of a partition was not measured"
)

// probe stores the message rate of a FIFO partition in the runs of a load with a rate. The limit must be
// measured, because both the gateway and the cluster have one, and no attribute states either.
// The limit applies only to sends through SQS. A failed probe only leaves a note, unless the command was interrupted.
func (c *scaleCommand) probe(ctx context.Context, s *cli.Streams, o load.Options, runs []*report.Run) error {
	last := runs[len(runs)-1]
	if !last.FIFO || offered(last) == 0 || last.TopicShare() == 1 || last.WriteSpeed == 0 || last.Cut != "" {
		return nil
	}

	if !c.Quiet {
		_, _ = fmt.Fprintf(s.Live, "Measuring the message rate of one partition for up to %s.\n", maxProbeDuration) // Progress output is best effort.
	}
	rate, err := measureMessageRate(ctx, probeOptions(o, last))
	for _, r := range runs {
		r.MessageRate = rate
	}
	if err == nil {
		return nil
	}

	last.Notes = append(last.Notes, fmt.Sprintf("%s: %v.", unknownRateNote, err))
	if ctx.Err() != nil {
		return fmt.Errorf("measuring the message rate: %w", err)
	}
	return nil
}

// probeOptions returns a load of small messages that exceeds any message rate that could limit r.
func probeOptions(o load.Options, r *report.Run) load.Options {
	needed := min(offered(r), float64(r.WriteSpeed)/r.StoredBytes()) * (1 - r.TopicShare())
	rate := min(max(probeFactor*needed, usualProbeRate), maxProbeFactor*needed)
	rate = max(rate, minProbeRate)

	scenario := load.SendBatch
	if rate <= maxSingleRate {
		scenario = load.Send
	}

	return load.Options{
		Endpoint:   o.Endpoint,
		Signer:     o.Signer,
		Timeout:    o.Timeout,
		Messages:   o.Messages,
		Scenario:   scenario,
		FIFO:       true,
		Partitions: 1,
		BodyBytes:  probeBodyBytes,
		Duration:   maxProbeDuration,
		Rate:       rate / payload.Messages(string(scenario)),
	}
}

// measureMessageRate returns the messages per second to which the server limits a load, or 0 if it accepts all.
// It ends the load as soon as the result is steady.
func measureMessageRate(ctx context.Context, o load.Options) (float64, error) {
	var points []series.Point
	var rate float64
	steady := false
	o.Enough = func(now series.Snapshot) bool {
		if !steady {
			points = append(points, now.Point)
			rate, steady = course.Ceiling(points, o.Rate*payload.Messages(string(o.Scenario)))
		}
		return steady
	}

	r, err := load.Run(ctx, o)
	switch {
	case err != nil:
		return 0, err
	case r.TotalErrors() > throttledSends(r.Errors):
		return 0, errors.New("sends failed or got no response")
	case rate > 0 && limitedByCPU(r):
		return 0, errors.New(r.Starvation())
	case steady:
		return math.Round(rate), nil
	case o.Messages > 0 && float64(o.Messages) < offered(r)*o.Duration.Seconds():
		return 0, errors.New("--messages is too low for that")
	}
	return 0, errors.New("the server's responses were too irregular")
}

// limitedByCPU reports whether a probe may have measured the machine instead of a limit of the server.
func limitedByCPU(probe *report.Run) bool { return probe.Throttled() == 0 && probe.Starvation() != "" }
