package consumer_test

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsgate/consumer"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testserver"
)

// BenchmarkReceive drains a backlog with 32 workers, which receive and delete batches. With three groups, each group has
// messages in a third of the partitions, as after splits, and all three are noisy. An operation is ten messages.
func BenchmarkReceive(b *testing.B) {
	for _, partitions := range []int{1, 10, 100} {
		for _, groups := range []int{0, 3, 5000} {
			b.Run(fmt.Sprintf("partitions=%d/groups=%d", partitions, groups), func(b *testing.B) {
				s := openAs(b, vfs.NewMem(), testserver.NoProfile)
				defer s.close()
				s.createTopic(topic, int64(partitions))
				s.spread(10*b.N, partitions, groups)

				q := s.standard()
				testcheck.Must(b, q.Watch(b.Context(), time.Minute))

				b.ReportAllocs()
				b.ResetTimer()
				began := processorTime()
				receives := s.drainInParallel(q, int64(10*b.N))
				b.StopTimer()

				b.ReportMetric(float64((processorTime()-began).Microseconds())/float64(10*b.N), "cpu-us/msg")
				b.ReportMetric(float64(10*b.N)/float64(receives), "msg/receive")
			})
		}
	}
}

// spread writes messages evenly to the partitions.
func (s *stack) spread(count, partitions, groups int) {
	lists := make(map[int][]message)
	for i := range count {
		id := i % partitions
		m := message{body: "body"}
		if groups > partitions {
			m.group = fmt.Sprint(i % groups)
		} else if groups > 0 {
			m.group = fmt.Sprint(id % groups)
		}
		lists[id] = append(lists[id], m)
	}

	for id, list := range lists {
		s.write(int64(id), list...)
	}
}

// drainInParallel deletes count messages, and returns the number of receives that got any.
func (s *stack) drainInParallel(q *consumer.Queue, count int64) int64 {
	var messages, receives atomic.Int64
	var workers sync.WaitGroup
	deadline := time.Now().Add(5 * time.Minute)

	for range 32 {
		workers.Go(func() {
			for messages.Load() < count && time.Now().Before(deadline) {
				got := s.receive(q, 10*time.Millisecond)
				if len(got) > 0 {
					messages.Add(int64(len(got)))
					receives.Add(1)
					s.delete(q, got...)
					s.c.Free(got)
				}
			}
		})
	}
	workers.Wait()

	if got := messages.Load(); got != count {
		s.t.Fatalf("received %d messages, want %d", got, count)
	}
	return receives.Load()
}
