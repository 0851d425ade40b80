package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"sqsgate/internal/retry"
)

const (
	// countsLag is how long the counts of Amazon SQS may take to settle.
	countsLag = time.Minute
	// countsInterval is the pause between two checks of the counts.
	countsInterval = 2 * time.Second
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

// confirmAll repeats confirm for up to countsLag. The queues share that wait, so that it does not grow with their number.
func confirmAll(ctx context.Context, moves []*move, out io.Writer) error {
	for _, m := range moves { // A line that cannot be written must not stop the move.
		_, _ = fmt.Fprintf(out, "%s: waiting up to %.0f s for the source's counts to reach 0\n", m.name, countsLag.Seconds())
	}

	var errs []error
	deadline := time.Now().Add(countsLag)
	for len(moves) > 0 {
		mayLag := time.Now().Before(deadline)
		var waiting []*move
		for _, m := range moves {
			err := withoutInterruption(m.confirm(ctx))
			if mayLag && errors.Is(err, errStillCounted) {
				waiting = append(waiting, m)
			} else if err != nil {
				errs = append(errs, fmt.Errorf("queue %s: %w", m.name, err))
			}
		}
		moves = waiting

		if len(moves) > 0 {
			retry.Wait(ctx, countsInterval, nil)
		}
		if ctx.Err() != nil {
			return errors.Join(append(errs, errInterrupted)...)
		}
	}
	return errors.Join(errs...)
}
