package consumer_test

import (
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
)

// A gateway whose estimate of the server's time is wrong stores a repeat just before the five minutes end.
func TestSendThatWasAcceptedAsNewIsLoaded(t *testing.T) {
	for name, c := range map[string]struct {
		pause      time.Duration
		foreign    bool
		otherQueue bool
		want       []string
	}{
		"a send at the end":            {pause: 299700 * time.Millisecond, want: []string{"first", "again"}},
		"a send before the end":        {pause: 294 * time.Second, want: []string{"first"}},
		"another queue at the end":     {pause: 295500 * time.Millisecond, otherQueue: true, want: []string{"first", "again"}},
		"another queue before the end": {pause: 294 * time.Second, otherQueue: true, want: []string{"first"}},
		"another writer":               {pause: 299700 * time.Millisecond, foreign: true, want: []string{"first"}},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, 1, func(_ *testing.T, s *stack) {
				m := hidden("first", "g")
				m.foreign = c.foreign
				m.otherQueue = c.otherQueue
				s.write(0, m)
				testcheck.Elapse(c.pause)
				m.body = "again"
				s.write(0, m)

				s.want(s.fifo(), c.want...)
				s.wantCounts(s.fifo(), 0, int64(len(c.want)), 0)
			})
		})
	}
}

func TestSendsKeepTheirFiveMinutes(t *testing.T) {
	for name, goOn := range goOnWith {
		t.Run(name, func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, s *stack) {
				s.sends(s.fifo(), 0, "first", "g")
				sent := time.Now()
				s.delete(s.fifo(), s.want(s.fifo(), "first")["first"])
				testcheck.Elapse(297*time.Second - time.Since(sent))
				goOn(s)

				testcheck.Elapse(299*time.Second - time.Since(sent))
				if !s.sends(s.fifo(), 0, "dropped", "g") {
					t.Error("a repeat at 299 s is no duplicate")
				}

				testcheck.Elapse(301*time.Second - time.Since(sent))
				s.sends(s.fifo(), 0, "again", "g")
				s.want(s.fifo(), "again")
			})
		})
	}
}
