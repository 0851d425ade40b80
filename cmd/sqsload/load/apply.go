package load

import (
	"context"
	"errors"
	"time"

	"sqsgate/cmd/sqsload/report"
)

// appliedLoad is what the report needs to know about a load that has ended.
type appliedLoad struct {
	measured   period // as planned
	scheduled  period // the part of measured in which operations were due
	endedEarly bool
	pace       *pacer
	used       *usage
}

// applyLoad runs the warm-up and the measurement. Its result is also valid with an error.
func (r *run) applyLoad(ctx context.Context, queue string) (appliedLoad, error) {
	o := &r.options
	start := time.Now()
	measured := period{from: start.Add(o.Warmup), to: start.Add(o.Warmup + o.Duration)}

	used := r.startUsage(measured)
	if o.Warmup > 0 {
		r.series.Phase("warm-up", start)
	}
	r.series.Phase("measured", measured.from)
	if r.collector != nil {
		r.collector.meter.begin(measured)
	}

	loading, endLoad := context.WithCancel(ctx)
	defer endLoad()
	r.loading = loading
	r.endLoad.Store(&endLoad)

	awaitBackgroundTask := r.startBackgroundTask(loading)
	err := r.topics.write(loading, queue, measured, start, measured.to)
	if err != nil {
		endLoad()
	}

	cancelled := make(chan time.Time, 1)
	stopWatching := context.AfterFunc(loading, func() { cancelled <- time.Now() })
	pace := &pacer{start: start, rate: o.sqsRate()}
	r.phase(loading, pace, measured.to, func(worker *worker) func(time.Time) bool {
		worker.meter.begin(measured)
		return worker.operate
	})
	r.topics.wait()

	// Nothing is due once the load is cancelled or has run out of messages.
	scheduled := measured
	if !stopWatching() {
		scheduled = measured.until(<-cancelled)
	}
	if end := pace.exhausted.Load(); end != nil {
		scheduled = scheduled.until(*end)
	}
	endedEarly := scheduled.to.Before(measured.to) && time.Now().Before(measured.to)

	r.endLoad.Store(nil)
	endLoad()
	used.stop()
	for _, m := range r.meters() {
		m.end()
	}

	applied := appliedLoad{measured: measured, scheduled: scheduled, endedEarly: endedEarly, pace: pace, used: used}
	return applied, errors.Join(err, awaitBackgroundTask())
}

// addMeasurement adds the rates, latencies and resource usage of a load to the report.
func (r *run) addMeasurement(out *report.Run, applied appliedLoad) {
	out.Measurement = summarize(r.meters(), applied.measured, applied.endedEarly)
	applied.used.report(out)

	due := applied.pace.dueIn(applied.scheduled) + r.topics.dueIn(applied.scheduled)
	out.Operations = r.account(out, due)
}

func (r *run) meters() []*meter {
	meters := r.topics.all()
	for _, w := range r.pool.all() {
		meters = append(meters, w.meter)
	}
	if r.collector != nil {
		meters = append(meters, r.collector.meter)
	}
	return meters
}

// startBackgroundTask starts Options.Beside. The task runs until ctx ends, and await returns its result.
func (r *run) startBackgroundTask(ctx context.Context) (await func() error) {
	if r.options.Beside == nil {
		return func() error { return nil }
	}

	done := make(chan error, 1)
	go func() {
		done <- r.options.Beside(ctx, func(label string) { r.series.Note(label, time.Now()) })
	}()
	return func() error { return <-done }
}
