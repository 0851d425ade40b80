package consumer_test

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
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

				s.measureDrain(b, q, 10*b.N)
			})
		}

		b.Run(fmt.Sprintf("partitions=%d/noisy=%d", partitions, 2*noisyPerCondition), func(b *testing.B) {
			benchmarkNoisyGroups(b, partitions)
		})
	}
}

// noisyPerCondition is how many groups can each have over a tenth of the messages in flight, or of the processing time.
const noisyPerCondition = 9

// benchmarkNoisyGroups begins the drain with as many noisy groups in each partition as there can be. The backlog belongs
// to groups with much past processing time. The other groups keep many messages in flight, and each has one waiting.
func benchmarkNoisyGroups(b *testing.B, partitions int) {
	s := openAs(b, vfs.NewMem(), testserver.NoProfile)
	defer s.close()
	s.createTopic(topic, int64(partitions))
	q := s.standard()

	past := s.holdInFlight(q, s.writeGroups("past", partitions, 10_000/partitions))
	s.receive(q, 10*time.Second) // Processing time accrues during this empty poll.
	s.holdInFlight(q, s.writeGroups("current", partitions, max(30, 1000/partitions)))

	waiting := s.writeGroups("current", partitions, 1)
	waiting += s.writeGroups("past", partitions, 1+10*b.N/(noisyPerCondition*partitions))
	testcheck.Must(b, q.Watch(b.Context(), time.Minute))
	for batch := range slices.Chunk(past, 1000) {
		s.delete(q, batch...)
	}

	s.measureDrain(b, q, waiting)
}

// writeGroups writes the messages of noisyPerCondition groups to each partition, and returns their total.
func (s *stack) writeGroups(prefix string, partitions, perGroup int) int {
	list := make([]message, noisyPerCondition*perGroup)
	for id := range partitions {
		for i := range list {
			list[i] = message{body: "body", group: fmt.Sprint(prefix, id, "/", i%noisyPerCondition)}
		}
		s.write(int64(id), list...)
	}
	return partitions * len(list)
}

// holdInFlight receives count messages for an hour. Only their receipt handles remain valid.
func (s *stack) holdInFlight(q *consumer.Queue, count int) (held []consumer.Received) {
	for len(held) < count {
		got := s.receiveFor(q, 20*time.Second, time.Hour)
		if len(got) == 0 {
			s.t.Fatalf("received %d messages, want %d", len(held), count)
		}

		held = append(held, got...)
		s.c.Free(got)
	}
	return held
}

// measureDrain receives and deletes count messages, and reports the cost.
func (s *stack) measureDrain(b *testing.B, q *consumer.Queue, count int) {
	b.ReportAllocs()
	b.ResetTimer()
	began := processorTime()
	receives := s.drainInParallel(q, int64(count))
	b.StopTimer()

	b.ReportMetric(float64((processorTime()-began).Microseconds())/float64(count), "cpu-us/msg")
	b.ReportMetric(float64(count)/float64(receives), "msg/receive")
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
