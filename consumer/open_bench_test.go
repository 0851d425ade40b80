package consumer_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
)

// BenchmarkOpenPartitions opens a queue of many partitions with a receive, for the first time and after
// a restart. The cost per partition must not depend on the number of partitions.
func BenchmarkOpenPartitions(b *testing.B) {
	for _, fifo := range []bool{false, true} {
		for _, count := range []int64{50, 200, 800} {
			b.Run(fmt.Sprintf("fifo=%v/partitions=%d", fifo, count), func(b *testing.B) {
				var first, again time.Duration
				for b.Loop() {
					s := open(b, vfs.NewMem())
					s.createTopic(topic, count)
					receive := func() time.Duration {
						began := processorTime()
						_, err := s.c.Queue(spec(fifo)).Receive(b.Context(), consumer.ReceiveRequest{Max: 1, Visibility: time.Minute})
						testcheck.Must(s.t, err)
						return processorTime() - began
					}
					first += receive()
					for p := range count {
						s.write(p, grouped(fmt.Sprint("g", p), "m")...)
					}
					q := s.c.Queue(spec(fifo))
					for got := int64(0); got < count; {
						list := s.receive(q, time.Second)
						got += int64(len(list))
						s.delete(q, list...)
					}
					s.restart()
					again += receive()
					s.close()
				}
				each := float64(int64(b.N) * count)
				b.ReportMetric(float64(first.Microseconds())/each, "first-cpu-us/partition")
				b.ReportMetric(float64(again.Microseconds())/each, "again-cpu-us/partition")
			})
		}
	}
}
