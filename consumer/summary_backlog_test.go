package consumer_test

import (
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
)

// manyArrivals is more than a summary reads to bring itself up to date.
const manyArrivals = 1100

func TestDepthDoesNotReadABacklogAgain(t *testing.T) {
	const backlog = 2 * quotaBlob / quotaBody

	inEachMode(t, func(t *testing.T, m mode) {
		s := openUnderQuota(t, 2, m.apply)
		defer s.close()
		scrape := func(wait time.Duration, want consumer.Counts, maxBytes int64) {
			t.Helper()
			testcheck.Elapse(wait)
			before := s.control.ChargedReadBytes(topic)
			got, err := s.c.Depth(t.Context(), spec(false))
			testcheck.Must(t, err)
			if read := s.control.ChargedReadBytes(topic) - before; got.Counts != want || read > maxBytes {
				t.Errorf("counted %+v with %d bytes, want %+v with at most %d", got.Counts, read, want, maxBytes)
			}
		}

		s.writeAtQuota(0, backlog, func(*message, int) {})
		scrape(0, consumer.Counts{Visible: backlog}, 3*quotaBlob)

		s.write(0, plain(numbered("m", manyArrivals)...)...)
		scrape(time.Minute, consumer.Counts{Visible: backlog + manyArrivals}, 0)

		// The other partition is still read, so its delays are known.
		s.write(1, message{body: "delayed", delay: 900})
		s.write(1, plain(numbered("m", manyArrivals)...)...)
		all := consumer.Counts{Visible: backlog + 2*manyArrivals, Delayed: 1}
		scrape(time.Minute, all, quotaBlob/4)

		// Only the first count is repeated after five minutes.
		scrape(5*time.Minute, all, 3*quotaBlob)
		scrape(6*time.Minute, all, quotaBlob/4)
	})
}

func TestCountsDoNotOpenAGrowingBacklog(t *testing.T) {
	const backlog = 4 * quotaBlob / quotaBody

	inEachMode(t, func(t *testing.T, m mode) {
		s := openUnderQuota(t, 1, m.apply, idleAfter(time.Minute), func(o *consumer.Options) { o.BodyCacheBytes = 2 * quotaBlob })
		defer s.close()
		s.writeAtQuota(0, backlog, func(*message, int) {})
		s.standard()
		testcheck.Elapse(2 * time.Minute)

		s.write(0, plain(numbered("m", manyArrivals)...)...)
		got, err := s.c.CountsAt(t.Context(), spec(false), nil)
		testcheck.Must(t, err)
		if want := (consumer.Counts{Visible: backlog + manyArrivals}); got != want || s.c.Open(spec(false)) {
			t.Errorf("counted %+v, want %+v; open: %v", got, want, s.c.Open(spec(false)))
		}
	})
}
