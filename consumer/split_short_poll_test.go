package consumer_test

import (
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

// The latency keeps the child waiting for its parent after the queue has opened.
func TestShortPollWaitsForAChildThatOpens(t *testing.T) {
	inEachMode(t, func(t *testing.T, m mode) {
		s := openWith(t, topicd.Options{FS: vfs.NewCrashableMem(), Latency: 150 * time.Millisecond}, m.apply)
		defer s.close()
		s.createSplitting(topic)
		s.write(0, grouped("g", "parent")...)
		s.want(s.fifo(), "parent")

		s.closeConsumer(s.c)
		testcheck.Must(t, s.control.Split(topic, 0))
		s.write(1, grouped("h", "child")...)
		s.c = s.another("restarted")

		if got := bodies(s.receive(s.fifo(), 0)); !slices.Equal(got, []string{"child"}) {
			t.Errorf("a short poll received %v, want the child's message", got)
		}
	})
}
