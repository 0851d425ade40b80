package consumer_test

import (
	"strings"
	"testing"
	"time"
)

func TestSkipOfExpiredMessagesStopsAtAYoungOne(t *testing.T) {
	bubbleWithoutBlobs(t, func(t *testing.T, s *stack) {
		const count = 160
		s.write(0, plain(numbered(strings.Repeat(".", 32<<10), count)...)...)
		after(t, 2*time.Minute)
		s.write(0, plain("young")...)

		defer s.control.Intercept(slowReads)()
		q := s.c.Queue(retaining(false, time.Minute))
		after(t, 30*time.Second)
		s.wantCommitted(count)
		s.want(q, "young")
	})
}
