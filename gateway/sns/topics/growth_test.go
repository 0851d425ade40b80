package topics_test

import (
	"fmt"
	"math"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// publishEvery is the number of calls on subscriptions from one Publish to the next. Each message passes through every
// filter, so that part of the work does grow with the subscriptions.
const publishEvery = 10

func createNumberedQueues(s *teststack.Stack, count int) {
	for i := range count {
		s.CreateQueue(fmt.Sprint("q", i), nil)
	}
}

// costOfCalls makes each call on subscriptions once for each of count queues, beside publishes that no body filter
// accepts. It returns by how much each kind of call has raised a meter. after runs after each call, and
// pause before each kind.
func costOfCalls(s *teststack.Stack, count int, meter func() float64, after, pause func()) map[string]float64 {
	topic := s.CallSNS("CreateTopic", "Name", "t").Text("TopicArn")
	arns := make([]string, count)
	costs := make(map[string]float64)
	measure := func(name string, call func(i int)) {
		pause()
		before := meter()
		for i := range count {
			if i%publishEvery == 0 {
				s.CallSNS("Publish", "TopicArn", topic, "Message", `{"tenant":"none"}`)
			}
			call(i)
			after()
		}
		costs[name] = meter() - before
	}
	set := func(name, format string) {
		measure("Set"+name, func(i int) {
			s.CallSNS("SetSubscriptionAttributes", "SubscriptionArn", arns[i], "AttributeName", name, "AttributeValue", fmt.Sprintf(format, i))
		})
	}

	measure("Subscribe", func(i int) {
		policy := fmt.Sprintf(`{"tenant":["a%d"]}`, i)
		params := teststack.SubscribeParams("t", fmt.Sprint("q", i), "FilterPolicyScope", "MessageBody", "FilterPolicy", policy)
		arns[i] = s.CallSNS("Subscribe", params...).Text("SubscriptionArn")
	})
	measure("Get", func(i int) { s.CallSNS("GetSubscriptionAttributes", "SubscriptionArn", arns[i]) })
	set("FilterPolicy", `{"tenant":["b%d"]}`)
	set("RedrivePolicy", `{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:dead%d"}`)
	measure("SetRetention", func(i int) {
		s.CallSNS("SetSubscriptionAttributes", "SubscriptionArn", arns[i], "AttributeName", "MessageRetentionPeriod", "AttributeValue", "86400")
	})
	measure("Unsubscribe", func(i int) { s.CallSNS("Unsubscribe", "SubscriptionArn", arns[i]) })
	s.CallSNS("DeleteTopic", "TopicArn", topic)
	return costs
}

// largeBuffer is the size from which storageBuffers counts an allocation.
const largeBuffer = 64 << 10

// storageBuffers returns the bytes that Pebble has allocated for large memory tables and in-memory files.
func storageBuffers() (bytes int64) {
	runtime.GC() // It brings the profile up to date.
	count, _ := runtime.MemProfile(nil, true)
	records := make([]runtime.MemProfileRecord, 2*count)
	count, _ = runtime.MemProfile(records, true)

	isPebble := func(pc uintptr) bool { return strings.Contains(runtime.FuncForPC(pc).Name(), "/pebble/") }
	for i := range records[:count] {
		if r := &records[i]; r.AllocBytes >= r.AllocObjects*largeBuffer && slices.ContainsFunc(r.Stack(), isPebble) {
			bytes += r.AllocBytes
		}
	}
	return bytes
}

// allocationMeter returns a function that gives the bytes that the process has allocated. It omits its own, and the
// storage's buffers. Those grow by megabytes at a time, during whichever call happens to fill them.
func allocationMeter(t *testing.T) func() float64 {
	t.Helper()
	rate := runtime.MemProfileRate
	t.Cleanup(func() { runtime.MemProfileRate = rate })
	runtime.MemProfileRate = largeBuffer / 8 // The profile then misses hardly any large buffer.

	allocated := func() float64 {
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		return float64(stats.TotalAlloc)
	}
	var own float64
	return func() float64 {
		total := allocated()
		reading := total - own - float64(storageBuffers())
		own += allocated() - total
		return reading
	}
}

// The test counts the allocations of the whole process, so it is not parallel.
func TestCallOnASubscriptionDoesNotAllocateForTheOthers(t *testing.T) {
	allocated := allocationMeter(t)
	withoutUpkeep := func(o *catalog.Options) { // Its whole cost would count toward the call that it happens to meet.
		o.SnapshotAfter = math.MaxInt
		o.RefreshInterval = time.Hour
	}
	const few, many = 30, 300
	costs := make(map[int]map[string]float64)
	for _, count := range []int{few, many} {
		teststack.Run(t, teststack.Options{Catalog: withoutUpkeep}, func(_ *testing.T, s *teststack.Stack) {
			createNumberedQueues(s, count)
			// After this pause, the deliveries have been adjusted to the call.
			adjust := func() { testcheck.Elapse(25 * time.Millisecond) }
			// The subscriptions are tidied twice a minute, counted from the first Subscribe. That is upkeep too.
			const period = 30 * time.Second
			var began time.Time
			pastTidying := func() {
				if began.IsZero() {
					began = time.Now()
					return
				}
				testcheck.Elapse(period - time.Since(began)%period + 5*time.Second)
			}
			costs[count] = costOfCalls(s, count, allocated, adjust, pastTidying)
		})
	}

	for name, bytes := range costs[many] {
		ratio := bytes / costs[few][name]
		t.Logf("%s: ratio %.1f", name, ratio)
		if ratio > 12 {
			t.Errorf("%s: %d subscriptions allocate %.1f times as much as %d", name, many, ratio, few)
		}
	}
}

// BenchmarkSubscriptionCalls reports, for each kind of call, the CPU time of making it on each of 1,000 subscriptions of a
// topic, divided by that for 100. A ratio of 10 is linear.
func BenchmarkSubscriptionCalls(b *testing.B) {
	const few, many = 100, 1000
	cpu := func() float64 {
		var used syscall.Rusage
		testcheck.Must(b, syscall.Getrusage(syscall.RUSAGE_SELF, &used))
		return float64(used.Utime.Nano() + used.Stime.Nano())
	}
	s := teststack.New(b, teststack.Options{Log: new(testcheck.Log)})
	createNumberedQueues(s, many)

	totals := map[int]map[string]float64{few: {}, many: {}}
	for b.Loop() {
		for count, total := range totals {
			for range many / count {
				for name, cost := range costOfCalls(s, count, cpu, func() {}, func() {}) {
					total[name] += cost * float64(count) / many
				}
			}
		}
	}

	b.ReportMetric(0, "ns/op")
	for name, cost := range totals[many] {
		b.ReportMetric(cost/totals[few][name], name+"-ratio")
	}
}
