package consumer_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
)

// After a split partition is finished and no longer served, a retried delete of one of its messages
// gets the same response as before, and a visibility change fails.
func TestRepeatedDeleteInAFinishedPartition(t *testing.T) {
	for _, fifo := range []bool{false, true} {
		for name, goOn := range map[string]func(*stack){"as it is": func(*stack) {}, "stop": (*stack).restart, "crash": (*stack).crash} {
			t.Run(fmt.Sprintf("%s, fifo %v", name, fifo), func(t *testing.T) {
				splitting(t, func(t *testing.T, s *stack) {
					s.write(0, grouped("g", "1")...)
					q := s.c.Queue(spec(fifo))
					m := s.want(q, "1")["1"]
					testcheck.Must(s.t, s.control.Split(topic, 0))
					testcheck.Elapse(time.Second)
					s.delete(q, m)
					testcheck.Elapse(10 * time.Second)
					goOn(s)
					q = s.c.Queue(spec(fifo))
					testcheck.Elapse(10 * time.Second)
					began := time.Now()
					s.delete(q, m)
					err := q.ChangeVisibility(t.Context(), []consumer.VisibilityChange{{Handle: m.Handle, Timeout: time.Minute}})[0]
					if !errors.Is(err, consumer.ErrGone) {
						t.Errorf("visibility of a deleted message: %v", err)
					}
					if took := time.Since(began); took > time.Second {
						t.Errorf("answered after %v", took)
					}
				})
			})
		}
	}
}

// No dead letter is lost or duplicated when acknowledgements are lost while the dead-letter queue
// splits.
func TestDeadLettersOverASplitOfTheTarget(t *testing.T) {
	for name, goOn := range map[string]func(*stack){"as it is": func(*stack) {}, "stop": (*stack).restart} {
		t.Run(name, func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, s *stack) {
				const count = 300
				s.moving(t)
				s.dropTopic(dead)
				s.createSplitting(dead)
				want := numbered("m", count)
				s.write(0, plain(want...)...)
				q := s.c.Queue(oneReceive())
				for range count / 10 {
					s.receiveFor(q, time.Second, time.Second)
				}
				testcheck.Elapse(5 * time.Second)
				release := s.control.HoldAcks(dead)
				for range 3 { // moves begin
					s.receiveFor(q, time.Second, time.Second)
					testcheck.Elapse(200 * time.Millisecond)
				}
				testcheck.Must(s.t, s.control.Split(dead, 0))
				s.control.KillSessions(dead)
				testcheck.Elapse(50 * time.Millisecond)
				s.control.KillSessions(dead)
				release()
				goOn(s)
				q = s.c.Queue(oneReceive())
				for s.committed(topic, shared, 0) < count {
					s.receiveFor(q, time.Second, time.Second)
					testcheck.Elapse(time.Second)
				}
				var got []string
				for p := range int64(3) {
					for _, m := range s.read(dead, p) {
						got = append(got, string(m.Data))
					}
				}
				slices.Sort(got)
				slices.Sort(want)
				if !slices.Equal(got, want) {
					t.Errorf("%d dead letters, %d different ones, want %d", len(got), len(slices.Compact(got)), count)
				}
				if len(s.read(dead, 1))+len(s.read(dead, 2)) == 0 {
					t.Error("the split came too late")
				}
			})
		})
	}
}
