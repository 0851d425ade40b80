package topicclient

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"sqsgate/internal/clock"
	"sqsgate/internal/retry"
	"sqsgate/partition"
)

// Throttling is looked for every throttleCheck, and logged at most once in throttleReminder.
const throttleCheck, throttleReminder = time.Second, time.Minute

// takingTurns explains why writes are slow while the driver's budget of sessions is contended.
const takingTurns = "partitions take turns, because MaxSessions or the connection's limit on streams allows no more write sessions"

// storeNext is the path of all writes. It stores as many of the first records as do not hold up the topic's other
// writers, and returns their outcomes, at least one. No record is stored without the earlier ones of its group.
func (w *Writer) storeNext(ctx context.Context, records []partition.Message) []outcome {
	defer w.logThrottling(ctx)
	var n int
	err := w.updateLayout(ctx)
	if err == nil {
		n, err = w.pool.Fitting(ctx, w.topic, records)
	}
	if err != nil {
		return slices.Repeat([]outcome{{notWritten, w.explain(ctx, err)}}, len(records))
	}

	outcomes := make([]outcome, n)
	backoff := retry.Backoff{First: 10 * time.Millisecond, Last: time.Second}
	for attempt := 0; w.attempt(ctx, records[:n], outcomes); attempt++ {
		if !backoff.Wait(ctx, attempt) {
			break
		}
	}
	for i := range outcomes {
		outcomes[i].cause = w.explain(ctx, outcomes[i].cause)
	}
	return outcomes
}

// attempt writes the records that are not written yet, and updates their outcomes. It reports whether another attempt is
// needed, which is so if records were turned away and none has failed for good.
func (w *Writer) attempt(ctx context.Context, records []partition.Message, outcomes []outcome) (again bool) {
	remaining := make([]partition.Message, 0, len(records))
	open := make([]*outcome, 0, len(records))
	for i := range records {
		if outcomes[i].fate == notWritten {
			remaining = append(remaining, records[i])
			open = append(open, &outcomes[i])
		}
	}

	failed := false
	// Any topic can back a FIFO queue, whatever its name.
	for i, result := range w.pool.Write(ctx, partition.Topic{Path: w.topic, FIFO: true}, remaining) {
		o := open[i]
		switch {
		case result.Err == nil:
			*o = outcome{fate: written}
		case isTurnedAway(result.Err):
			w.noteRejection(o, result.Err)
			again = true
		case !result.Unsent:
			*o = outcome{maybeWritten, result.Err}
			failed = true
		case ctx.Err() != nil && o.cause != nil:
			failed = true // The earlier rejection is why the time has run out.
		default:
			o.cause = result.Err
			failed = true
		}
	}
	return again && !failed
}

// isTurnedAway reports whether a record's partition had no room or no time for it, or its topic was recreated. The record
// is then certainly not stored, and neither are the later records of its group.
func isTurnedAway(err error) bool {
	return errors.Is(err, partition.ErrThrottled) || errors.Is(err, partition.ErrOverloaded) || errors.Is(err, partition.ErrReplaced)
}

func (w *Writer) noteRejection(o *outcome, err error) {
	if !errors.Is(err, partition.ErrThrottled) {
		o.cause = err
		return
	}
	if !errors.Is(o.cause, ErrThrottled) {
		w.counters.throttled.Add(1)
	}
	o.cause = fmt.Errorf("%w: %w", ErrThrottled, err)
}

// explain adds to an error of the pool that ctx has ended, or replaces it if Close is the cause. It returns nil for nil.
func (w *Writer) explain(ctx context.Context, err error) error {
	switch {
	case err == nil:
		return nil
	case w.poolClosed.Load() && (ctx.Err() != nil || errors.Is(err, partition.ErrUnavailable)):
		return withContextError(ctx, ErrClosed)
	case ctx.Err() != nil && w.budget.Contended():
		err = fmt.Errorf("%w; %s", err, takingTurns)
	}
	return withContextError(ctx, err)
}

// logThrottling warns if a partition's write quota has been delaying messages for several seconds, or else if
// sessions wait for their turn.
func (w *Writer) logThrottling(ctx context.Context) {
	now := time.Now()
	due := w.nextThrottleCheck.Load()
	if clock.Steady(now) < due || !w.nextThrottleCheck.CompareAndSwap(due, clock.Steady(now.Add(throttleCheck))) {
		return
	}

	attrs := []slog.Attr{slog.String("topic", w.topic), slog.Int("active_partitions", len(w.layout.Load().Active()))}
	switch delayed, _ := w.pool.LastDelayed(w.topic); {
	case now.Sub(delayed) <= throttleCheck:
		w.log.LogAttrs(ctx, slog.LevelWarn, "writes are throttled, because a partition is at its write speed", attrs...)
	case w.budget.Contended():
		w.log.LogAttrs(ctx, slog.LevelWarn, takingTurns, attrs...)
	default:
		return
	}
	w.nextThrottleCheck.Store(clock.Steady(now.Add(throttleReminder)))
}
