package operations_test

import (
	"fmt"
	"runtime"
	"slices"
	"syscall"
	"testing"
	"time"

	"sqsgate/gateway/declare"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// BenchmarkDeclaredTopics reports the CPU time for 1,000 declared SNS topics as a multiple of that for 100. Each topic
// has one subscribed queue. The target is at most 12.
func BenchmarkDeclaredTopics(b *testing.B) {
	var small time.Duration
	b.Run("100", func(b *testing.B) { small = declareRepeatedly(b, 100) })
	b.Run("1000", func(b *testing.B) {
		large := declareRepeatedly(b, 1000)
		if small > 0 {
			b.ReportMetric(float64(large)/float64(small), "times-100-topics")
		}
	})
}

// declareRepeatedly returns the mean CPU time for declaring SNS topics on a new server.
func declareRepeatedly(b *testing.B, topics int) time.Duration {
	var file teststack.Declarations
	for i := range topics {
		name := fmt.Sprint("n", i)
		file.Queues = append(file.Queues, declare.Queue{Name: name})
		file.Topics = append(file.Topics, declared.Topic{Name: name, Subscriptions: []declared.Subscription{{Queue: name}}})
	}

	var total time.Duration
	for b.Loop() {
		round := &benchmarkRound{TB: b}
		s := teststack.New(round, teststack.Options{Gateway: announce(file)})
		runtime.GC()

		before := processTime(b)
		s.Declare(file)
		total += processTime(b) - before
		round.end()
	}

	mean := total / time.Duration(b.N)
	b.ReportMetric(float64(mean.Milliseconds()), "cpu-ms/op")
	return mean
}

// benchmarkRound collects the cleanups of one iteration, so that its server does not burden the next.
type benchmarkRound struct {
	testing.TB
	cleanups []func()
}

func (r *benchmarkRound) Cleanup(f func()) { r.cleanups = append(r.cleanups, f) }

func (r *benchmarkRound) end() {
	for _, cleanup := range slices.Backward(r.cleanups) {
		cleanup()
	}
}

func processTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	testcheck.Must(b, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
