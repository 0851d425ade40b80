package consumer_test

import (
	"context"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
)

// The step recovers the journal, loads the messages, records a deletion and commits it.
func TestNoFailedCallCommitsAnUndeletedMessage(t *testing.T) {
	testserver.FailEachCall(t, func(t *testing.T, fault *testserver.CallFault) {
		homeMode.run(t, withStack(1, func(t *testing.T, s *stack) {
			s.write(0, plain("first", "kept", "last")...)
			q := s.standard()
			received := s.want(q, "first", "kept", "last")
			s.delete(q, received["last"])
			s.restart()

			var err error
			fault.During(t, s.control, func() {
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
				defer cancel()
				err = s.standard().Delete(ctx, []string{received["first"].Handle})[0]
				testcheck.Elapse(5 * time.Second)
			})

			s.restart()
			q = s.standard()
			if err != nil && fault.Hit() {
				s.delete(q, received["first"])
			}
			s.want(q, "kept")
			s.wantCounts(q, 0, 1, 0)
			s.wantCommitted(1)
		}))
	})
}
