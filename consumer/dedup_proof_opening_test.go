package consumer_test

import (
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/topicd"
)

// The duplicate begins before the split. Its original is then written to a child that is described, but not yet open.
func TestDuplicateWaitsForAChildThatIsOpening(t *testing.T) {
	inFailover(t, testserver.Profile, "queue", func(t *testing.T, f *succession) {
		g := f.takeOver()
		release := g.hold("d", "original")

		duplicate := make(chan consumer.Written, 1)
		go func() { duplicate <- g.sendAfter("d", "copy", func() {}) }()
		synctest.Wait()

		for _, child := range []int64{1, 2} {
			defer f.disturbFences(child, topicd.Fault{Delay: 2 * time.Second})()
		}
		testcheck.Must(t, f.control.Split(topic, 0))
		testcheck.Elapse(100 * time.Millisecond)

		original := release()
		wantSame(t, <-duplicate, original)
		g.drain("original")
	})
}
