package partition

import (
	"context"
	"errors"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

func exact(body string) []Message {
	m := identified("g", body)
	m.Exact = true
	return []Message{m}
}

func TestExactMessageDoesNotGetThePositionOfAnother(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		testcheck.Must(r, r.newPool(Options{}).Write(r.Context(), standard, exact("1"))[0].Err)
		if got := r.pool.Write(r.Context(), standard, exact("1"))[0]; !errors.Is(got.Err, ErrSkipped) {
			r.Errorf("got %+v, want ErrSkipped", got)
		}
		r.want(1)
	})
}

func TestExactMessageReportsItsOutcomeAfterTheDeadline(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		testcheck.Must(r, r.pool.Write(r.Context(), standard, exact("1"))[0].Err)
		release := r.control.HoldAcks(standard.Path)
		ctx, cancel := context.WithTimeout(r.Context(), 100*time.Millisecond)
		defer cancel()
		got := r.pool.Write(ctx, standard, exact("2"))[0]
		release()
		if !errors.Is(got.Err, ErrUnavailable) || got.Pending == nil {
			r.Fatalf("got %+v, want ErrUnavailable and a pending result", got)
		}
		if late := <-got.Pending; late.Err != nil || late.Offset != 1 {
			r.Errorf("the pending result is %+v, want offset 1", late)
		}
		r.want(1, 2)
	})
}
