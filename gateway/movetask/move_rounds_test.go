package movetask

import (
	"context"
	"errors"
	"testing"

	"sqsgate/consumer"
)

// returnable has, for each dead letter, whether it has a source.
type returnable []bool

func (r *returnable) MoveMessages(context.Context, string, string, int) (int, error) {
	if len(*r) == 0 {
		return 0, nil
	}
	hasSource := (*r)[0]
	*r = (*r)[1:]
	if !hasSource {
		return 0, consumer.ErrQueueGone
	}
	return 1, nil
}

func TestAMessageWithoutASourceFailsTheTaskOnlyAtItsEnd(t *testing.T) {
	for want, letters := range map[int]returnable{
		3: {false, true, false, false, true, true},
		0: append(make(returnable, maxRejected+1), true),
	} {
		rounds := &moveRounds{mover: &letters}
		var total, moved int
		var err error
		for last := false; !last && err == nil; total += moved {
			moved, last, err = rounds.Next(t.Context(), 1)
		}
		if total != want || !errors.Is(err, consumer.ErrQueueGone) {
			t.Errorf("moved %d, want %d; the error is %v", total, want, err)
		}
	}
}
