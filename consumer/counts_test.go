package consumer_test

import (
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

// The count reopens the queue. The latency keeps the child waiting for its parent's deduplication IDs after that.
func TestCountsWaitForAChildThatOpens(t *testing.T) {
	for name, watch := range watchers() {
		t.Run(name, func(t *testing.T) {
			inEachMode(t, func(t *testing.T, m mode) {
				s := openWith(t, topicd.Options{FS: vfs.NewCrashableMem(), Latency: 20 * time.Millisecond}, m.apply)
				defer s.close()
				s.createSplitting(topic)
				of := s.fifoSpec()
				of.Settings.Retention = time.Minute

				s.write(0, message{body: "parent", group: "g", deduplication: "1"})
				q := s.c.Queue(of)
				s.delete(q, s.want(q, "parent")["parent"])
				testcheck.Must(t, s.control.Split(topic, 0))
				s.write(1, message{body: "expired", group: "g", deduplication: "2"})
				testcheck.Elapse(10 * time.Second)

				s.c.CloseIdle()
				testcheck.Elapse(time.Minute)
				s.write(1, message{body: "live", group: "g", deduplication: "3"})
				if s.c.Open(of) {
					t.Fatal("the queue is still open")
				}

				if got, want := watch(s, of), (consumer.Counts{Visible: 1}); got != want {
					t.Errorf("counts %+v, want %+v", got, want)
				}
			})
		})
	}
}
