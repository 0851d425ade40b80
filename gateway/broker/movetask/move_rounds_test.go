package movetask

import (
	"context"
	"errors"
	"testing"

	"sqsgate/consumer"
	"sqsgate/gateway/catalog"
)

// returnable is a source whose messages have all been tried before, so it counts none as visible.
type returnable struct {
	Mover
	hasSource []bool // for each dead letter
}

func (r *returnable) MoveBelow(context.Context, string, string, string, int) (int, error) {
	if len(r.hasSource) == 0 {
		return 0, nil
	}
	hasSource := r.hasSource[0]
	r.hasSource = r.hasSource[1:]
	if !hasSource {
		return 0, consumer.ErrQueueGone
	}
	return 1, nil
}

func (*returnable) CountBelow(context.Context, string, string) (consumer.Counts, error) {
	return consumer.Counts{Delayed: 1}, nil
}

func TestAMessageWithoutASourceFailsTheTaskOnlyAtItsEnd(t *testing.T) {
	for want, letters := range map[int][]bool{
		3: {false, true, false, false, true, true},
		0: append(make([]bool, maxRejected+1), true),
	} {
		rounds := &moveRounds{mover: &returnable{hasSource: letters}, task: catalog.Task{Cursor: "ends"}}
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

// rejectedGroups is a source whose first groups each fill a round and are rejected. One healthy message follows.
type rejectedGroups struct {
	Mover
	groups int
	moved  bool
}

func (*rejectedGroups) EndOffsets(context.Context, string) (ends string, toMove int64, err error) {
	return "ends", 1201, nil
}

func (r *rejectedGroups) MoveBelow(context.Context, string, string, string, int) (int, error) {
	if r.groups > 0 {
		r.groups--
		return 0, &consumer.UnmovableError{Reason: errors.New("too large")}
	}
	if r.moved {
		return 0, nil
	}
	r.moved = true
	return 1, nil
}

func (*rejectedGroups) CountBelow(context.Context, string, string) (consumer.Counts, error) {
	return consumer.Counts{Delayed: 1200}, nil
}

func TestATaskTriesEveryGroupBeforeItFails(t *testing.T) {
	// The second source returns its rejected messages again and again.
	for groups, want := range map[int]bool{12: true, 1000: false} {
		for _, maxMessages := range []int{100, unlimited} {
			source := &rejectedGroups{groups: groups}
			rounds := &moveRounds{mover: source}
			var err error
			for i := 0; i < 100 && err == nil; i++ {
				_, _, err = rounds.Next(t.Context(), maxMessages)
			}
			if source.moved != want || !errors.As(err, new(*consumer.UnmovableError)) {
				t.Errorf("after %d rejected rounds of %d, moved is %t and the error is %v", groups, maxMessages, source.moved, err)
			}
		}
	}
}

// sharedTurns is a rejectedGroups whose untried messages become fewer in each round, unless they are stuck.
type sharedTurns struct {
	rejectedGroups
	stuck bool
}

func (s *sharedTurns) CountBelow(context.Context, string, string) (consumer.Counts, error) {
	if s.stuck {
		return consumer.Counts{Visible: 1, Delayed: 1200}, nil
	}
	return consumer.Counts{Visible: int64(s.groups), Delayed: 1200}, nil
}

func TestRetriesDoNotEndATaskThatStillTriesNewMessages(t *testing.T) {
	for _, stuck := range []bool{false, true} {
		source := &sharedTurns{groups: 80, stuck: stuck}
		rounds := &moveRounds{mover: source}
		var err error
		for i := 0; i < 100 && err == nil; i++ {
			_, _, err = rounds.Next(t.Context(), 100)
		}
		if source.moved == stuck || !errors.As(err, new(*consumer.UnmovableError)) {
			t.Errorf("stuck is %t, moved is %t and the error is %v", stuck, source.moved, err)
		}
	}
}

// uncountable is a source that has nothing to move at the moment, and cannot be counted.
type uncountable struct{ rejectedGroups }

func (*uncountable) EndOffsets(context.Context, string) (ends string, toMove int64, err error) {
	return "", 0, consumer.ErrUnavailable
}

func (*uncountable) CountBelow(context.Context, string, string) (consumer.Counts, error) {
	return consumer.Counts{}, consumer.ErrUnavailable
}

func TestAFailedCountCompletesNoTask(t *testing.T) {
	for _, ends := range []string{"", "ends"} {
		rounds := &moveRounds{mover: &uncountable{rejectedGroups{moved: true}}, task: catalog.Task{Cursor: ends}}
		if _, last, err := rounds.Next(t.Context(), 1); last || !errors.Is(err, consumer.ErrUnavailable) {
			t.Errorf("with the cursor %q, last is %t and the error is %v", ends, last, err)
		}
	}
}

func TestWaitingTaskSaysWhyInSentences(t *testing.T) {
	for left, want := range map[consumer.Counts]string{
		{Delayed: 1}: "The task waits for 1 message that is being moved, rejected, or behind a parent partition.",
		{Visible: 2}: "The task waits for 2 messages that are delayed, or blocked in a FIFO group.",
		{Visible: 1, InFlight: 3}: "The task waits for 1 message that is delayed, or blocked in a FIFO group. " +
			"It does not move the 3 messages that are in flight.",
	} {
		m := moveRounds{waits: briefWaits + 1, left: left}
		if got := m.WaitsFor(); got != want {
			t.Errorf("with %+v left, the task says %q, want %q", left, got, want)
		}
	}
}
