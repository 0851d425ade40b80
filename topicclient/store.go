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
func (w *Writer) storeNext(ctx context.Context, records []partition.Message) []failure {
	defer w.logThrottling(ctx)
	var n int
	err := w.updateLayout(ctx)
	if err == nil {
		n, err = w.pool.Fitting(ctx, w.topic, records)
	}
	if err != nil {
		return slices.Repeat([]failure{{cause: w.explain(ctx, err)}}, len(records))
	}

	p := portion{records: records[:n], outcomes: make([]failure, n)}
	backoff := retry.Backoff{First: 10 * time.Millisecond, Last: time.Second}
	for attempt := 0; w.attempt(ctx, &p); attempt++ {
		if !backoff.Wait(ctx, attempt) {
			break
		}
	}
	for i := range p.outcomes {
		p.outcomes[i].cause = w.explain(ctx, p.outcomes[i].cause)
	}
	return p.outcomes
}

// portion is the state of one call of storeNext.
type portion struct {
	outcomes []failure
	records  []partition.Message // those of the next attempt
	indexes  []int               // of records in outcomes; nil in the first attempt
}

// attempt writes the portion's remaining records, and reports whether another attempt is needed. That repeats the records
// for which their partition had no room or no time, or whose topic was recreated. They are certainly not stored, and
// neither are the later records of their groups.
func (w *Writer) attempt(ctx context.Context, p *portion) (again bool) {
	next := portion{outcomes: p.outcomes}
	failed := false
	// Any topic can back a FIFO queue, whatever its name.
	for i, result := range w.pool.Write(ctx, partition.Topic{Path: w.topic, FIFO: true}, p.records) {
		index := i
		if p.indexes != nil {
			index = p.indexes[i]
		}
		outcome := &p.outcomes[index]

		throttled := errors.Is(result.Err, partition.ErrThrottled)
		switch {
		case throttled, errors.Is(result.Err, partition.ErrOverloaded), errors.Is(result.Err, partition.ErrReplaced):
			w.noteRejection(outcome, result.Err, throttled)
			next.records = append(next.records, p.records[i])
			next.indexes = append(next.indexes, index)
		case result.Unsent && ctx.Err() != nil && outcome.cause != nil:
			failed = true // The earlier rejection is why the time has run out.
		default:
			*outcome = failure{cause: result.Err, maybeStored: result.Err != nil && !result.Unsent}
			failed = failed || result.Err != nil
		}
	}
	*p = next
	return len(next.records) > 0 && !failed
}

func (w *Writer) noteRejection(outcome *failure, err error, throttled bool) {
	if !throttled {
		*outcome = failure{cause: err}
		return
	}
	if !errors.Is(outcome.cause, ErrThrottled) {
		w.counters.throttled.Add(1)
	}
	*outcome = failure{cause: fmt.Errorf("%w: %w", ErrThrottled, err)}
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
