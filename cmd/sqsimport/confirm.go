package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"sqsgate/internal/retry"
)

const (
	// countsLag is how long the counts of Amazon SQS may take to settle.
	countsLag = time.Minute
	// countsInterval is the pause between two checks of the counts.
	countsInterval = 2 * time.Second
	// maxChecks bounds the checks of a queue's counts, although each may find more messages.
	maxChecks = 100
)

// errStillCounted means that a queue returns no more messages, but that its counts are not 0.
var errStillCounted = errors.New("the source still counts")

// inFlightAdvice says what to do about messages that are in flight at the source.
func inFlightAdvice() string {
	return fmt.Sprintf("if an earlier run was killed, wait %.0f minutes; otherwise stop the source's consumers; then run the command again", visibility.Minutes())
}

// confirm completes the move of a drained queue if its counts are 0. Otherwise it returns errStillCounted.
func (m *move) confirm(ctx context.Context) error {
	switch visible, inFlight, delayed, err := m.source.counts(ctx, m.name); {
	case err != nil:
		return err
	case inFlight > 0:
		return fmt.Errorf("%w %d messages in flight: %s", errStillCounted, inFlight, inFlightAdvice())
	case visible+delayed > 0:
		return fmt.Errorf("%w %d visible and %d delayed messages; run the command again later", errStillCounted, visible, delayed)
	}
	return m.restoreCount()
}

// recheck drains the queue again if it counts visible messages, because empty receives do not prove that there are none.
// It then returns the result of confirm.
func (m *move) recheck(ctx context.Context) error {
	visible, _, _, err := m.source.counts(ctx, m.name)
	if err == nil && visible > 0 {
		err = m.drain(ctx)
	}
	if err != nil {
		return err
	}
	return m.confirm(ctx)
}

// confirmAll ends the moves whose queues are still counted. It repeats recheck until countsLag has passed without a moved
// message. The queues share that wait, so that it does not grow with their number.
func confirmAll(ctx context.Context, moves []*move) {
	hasEnded := func(m *move) bool { return !errors.Is(m.err, errStillCounted) }
	waiting := slices.DeleteFunc(slices.Clone(moves), hasEnded)
	for _, m := range waiting {
		m.progress.printf("%s: waiting up to %.0f s for the source's counts to reach 0", m.name, countsLag.Seconds())
	}

	deadline := time.Now().Add(countsLag)
	for checks := 1; len(waiting) > 0; checks++ {
		mayLag := time.Now().Before(deadline) && checks < maxChecks
		before := movedBy(moves)
		sideBySide(ctx, waiting, func(m *move) { m.record(ctx, m.recheck(ctx)) })
		if movedBy(moves) > before {
			deadline = time.Now().Add(countsLag)
		}

		waiting = slices.DeleteFunc(waiting, hasEnded)
		if len(waiting) == 0 || !mayLag || !retry.Wait(ctx, countsInterval, nil) {
			break
		}
	}
	sideBySide(context.WithoutCancel(ctx), waiting, func(m *move) { m.end(ctx) })
}

func movedBy(moves []*move) (sum int64) {
	for _, m := range moves {
		sum += m.moved.Load()
	}
	return sum
}
