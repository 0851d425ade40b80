package sqs_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/gateway"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/partition"
	"sqsgate/topicd"
)

// publishBatch publishes entries of SendMessageBatch.
func publishBatch(s *teststack.Stack, topic string, entries []object) teststack.SNSResponse {
	params := []string{"TopicArn", teststack.TopicARNPrefix + topic}
	for i, e := range entries {
		for name, value := range e {
			params = append(params, fmt.Sprint("PublishBatchRequestEntries.member.", i+1, ".", strings.TrimSuffix(name, "Body")), teststack.Text(value))
		}
	}
	return s.DoSNS(s.SNSRequest("PublishBatch", params...))
}

func wantDrainedInOrder(s *teststack.Stack, queueURL, want string) {
	s.T.Helper()
	if got := strings.Join(s.Drain(queueURL), " "); got != want {
		s.T.Errorf("the queue has %q, want %q", got, want)
	}
}

// oneAtATime makes a partition throttle all messages of a call but the first. A call takes the given time.
func oneAtATime(latency time.Duration) teststack.Options {
	return teststack.Options{
		Pool:   func(o *partition.Options) { o.MaxQueuedBytes = 1 },
		Server: func(o *topicd.Options) { o.Latency = latency },
	}
}

func standardEntries(n int) (entries []object) {
	for i := range n {
		entries = append(entries, object{"Id": fmt.Sprint(i), "MessageBody": fmt.Sprint("m", i)})
	}
	return entries
}

func TestFIFOBatchIsAdmittedOrThrottledWhole(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Pool: teststack.FIFORate(2)}, func(t *testing.T, s *teststack.Stack) {
		q := s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
		teststack.WantBatch(t, s.TryBatch(t.Context(), q, teststack.BatchEntries("a", slices.Repeat([]string{"g"}, 4)...)), "4 []")

		second := teststack.BatchEntries("b", slices.Repeat([]string{"g"}, 3)...)
		second[1]["MessageBody"] = "\x00"
		began := time.Now()
		teststack.WantBatch(t, s.TryBatch(t.Context(), q, second), "RequestThrottled")
		if took := time.Since(began); took > 0 {
			t.Errorf("the rejection took %v", took)
		}
		wantDrainedInOrder(s, q, "a0 a1 a2 a3")

		testcheck.Elapse(2 * time.Second)
		teststack.WantBatch(t, s.TryBatch(t.Context(), q, second), "2 [{1 InvalidMessageContents true}]")
		wantDrainedInOrder(s, q, "b0 b2")
	})
}

func TestFIFOPublishBatchIsAdmittedOrThrottledWhole(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Pool: teststack.FIFORate(2)}, func(t *testing.T, s *teststack.Stack) {
		q := s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
		s.SubscribeRaw(s.CreateSNSTopic("events.fifo", teststack.Attributes{"FifoTopic": "true"}), "q.fifo")

		if r := publishBatch(s, "events.fifo", teststack.BatchEntries("a", slices.Repeat([]string{"g"}, 4)...)); len(r.Texts["MessageId"]) != 4 {
			t.Errorf("the first batch got %+v, want four IDs", r)
		}
		if got := publishBatch(s, "events.fifo", teststack.BatchEntries("b", "g", "g")).Outcome(); !strings.HasPrefix(got, "400 Throttling") {
			t.Errorf("the second batch got %s", got)
		}
		wantDrainedInOrder(s, q, "a0 a1 a2 a3")
	})
}

// drainMixed returns the bodies in the queue of NewFleetWithFullShard, without those that have filled it.
func drainMixed(s *teststack.Stack, queueURL string) []string {
	return slices.DeleteFunc(s.Drain(queueURL), func(body string) bool { return strings.HasPrefix(body, "fill") })
}

func TestThrottledShardOfABatchIsSentAgain(t *testing.T) {
	t.Parallel()
	for gateway := range 2 { // One of them forwards to the shard's owner.
		synctest.Test(t, func(t *testing.T) {
			f, q, mixed := teststack.NewFleetWithFullShard(t, time.Second, nil)

			teststack.WantBatch(t, f.All[gateway].TryBatch(t.Context(), q, mixed), "3 []")

			if totals, _ := f.ShardOwner("q.fifo", 0, 2).Pool.Writes("/local/q.fifo"); totals.Rejected != 3 {
				t.Errorf("the owner counts %d rejections, want two entries and the loan", totals.Rejected)
			}
			if got := drainMixed(f.All[0].Stack, q); len(got) != 3 || !slices.Contains(got, "m1") || slices.Index(got, "m0") > slices.Index(got, "m2") {
				t.Errorf("the queue has %v", got)
			}
		})
	}
}

func TestPartlyThrottledBatchFailsAndIsNoOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, q, mixed := teststack.NewFleetWithFullShard(t, 9*time.Second, func(o *gateway.Options) { o.Registerer = prometheus.NewRegistry() })
		s := f.All[0]

		for range 3 { // The stored entry is a duplicate in the retries.
			began := time.Now()
			r := s.TryBatch(t.Context(), q, mixed)
			if took := time.Since(began); r.Code != "ServiceUnavailable" || !strings.HasPrefix(r.Message, teststack.PartlyThrottled) || took != 2*time.Second {
				t.Errorf("the batch got %v (%s) after %v, want the error of a partly throttled batch after 2 s", r, r.Message, took)
			}
		}
		if err := s.Server.Unserved(); err != nil {
			t.Errorf("the queue counts as unserved: %v", err)
		}
		if got := requestsByCode(s.Stack, "SendMessageBatch"); fmt.Sprint(got) != "map[OK:2 PartlyThrottled:3]" {
			t.Errorf("the requests are counted as %v", got)
		}

		testcheck.Elapse(3 * time.Second)
		teststack.WantBatch(t, s.TryBatch(t.Context(), q, mixed), "3 []")
		got := drainMixed(s.Stack, q)
		slices.Sort(got)
		if fmt.Sprint(got) != "[m0 m1 m2]" {
			t.Errorf("the queue has %v, want each message once", got)
		}
	})
}

// requestsByCode returns the counts of sqsgate_gateway_requests_total for an action.
func requestsByCode(s *teststack.Stack, action string) map[string]float64 {
	s.T.Helper()
	registry, _ := s.Metrics.(*prometheus.Registry)
	families, err := registry.Gather()
	testcheck.Must(s.T, err)

	counts := map[string]float64{}
	for _, family := range families {
		if family.GetName() != "sqsgate_gateway_requests_total" {
			continue
		}
		for _, m := range family.GetMetric() {
			if labels := m.GetLabel(); labels[0].GetValue() == action { // They are sorted by name.
				counts[labels[1].GetValue()] += m.GetCounter().GetValue()
			}
		}
	}
	return counts
}

func TestResendsEndAtHalfOfTheRequestTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, q, mixed := teststack.NewFleetWithFullShard(t, 9*time.Second, func(o *gateway.Options) { o.RequestTimeout = time.Second })

		began := time.Now()
		r := f.All[0].TryBatch(t.Context(), q, mixed)

		if took := time.Since(began); !strings.HasPrefix(r.Message, teststack.PartlyThrottled) || took < 400*time.Millisecond || took > 700*time.Millisecond {
			t.Errorf("the batch got %v (%s) after %v", r, r.Message, took)
		}
	})
}

func TestResentEntriesKeepTheirOrder(t *testing.T) {
	t.Parallel()
	teststack.Run(t, oneAtATime(0), func(t *testing.T, s *teststack.Stack) {
		q := s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
		teststack.WantBatch(t, s.TryBatch(t.Context(), q, teststack.BatchEntries("m", slices.Repeat([]string{"g"}, 4)...)), "4 []")
		wantDrainedInOrder(s, q, "m0 m1 m2 m3")
	})
}

func TestUnavailablePartitionFailsAFIFOBatch(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		q := s.CreateQueue("q.fifo", object{"FifoQueue": "true", "YdbMinActivePartitions": "2"})
		entries := teststack.BatchEntries("m", teststack.GroupInShard(0, 2), teststack.GroupInShard(1, 2))
		undo := dropWritesOf(s, "m1")

		r := s.TryBatch(t.Context(), q, entries)
		if r.Code != "ServiceUnavailable" || strings.Contains(r.Message, "throttled") {
			t.Errorf("the batch got %v (%s), want an outage", r, r.Message)
		}
		wantDrainedInOrder(s, q, "m0")

		undo()
		s.CallWithRetries("SendMessageBatch", object{"QueueUrl": q, "Entries": entries})
		wantDrainedInOrder(s, q, "m1")
	})
}

func TestStandardBatchFailsOnlyIfNothingIsStored(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		q := s.CreateQueue("q", nil)
		entries := standardEntries(3)
		entries[0]["MessageBody"] = "\x00"
		undo := s.Control.ThrottleWrites("q", 0)

		teststack.WantBatch(t, s.TryBatch(t.Context(), q, entries), "RequestThrottled")

		undo()
		wantDrainedInOrder(s, q, "")
	})
}

func TestThrottledRestOfAStandardBatchIsSentAgain(t *testing.T) {
	t.Parallel()
	teststack.Run(t, oneAtATime(0), func(t *testing.T, s *teststack.Stack) {
		q := s.CreateQueue("q", nil)
		teststack.WantBatch(t, s.TryBatch(t.Context(), q, standardEntries(3)), "3 []")
		wantDrainedInOrder(s, q, "m0 m1 m2")
	})
}

// The time for resends suffices for only some entries.
func TestThrottledEntryIsNotTheSendersFault(t *testing.T) {
	t.Parallel()
	teststack.Run(t, oneAtATime(400*time.Millisecond), func(t *testing.T, s *teststack.Stack) {
		r := s.TryBatch(t.Context(), s.CreateQueue("q", nil), standardEntries(10))
		if len(r.Successful) < 2 || len(r.Failed) == 0 || len(r.Successful)+len(r.Failed) != 10 {
			t.Errorf("the batch got %v, want some of each result", r)
		}
		for _, f := range r.Failed {
			if f.Code != "RequestThrottled" || f.SenderFault {
				t.Errorf("an entry got %+v", f)
			}
		}

		s.CreateSNSTopic("events", nil)
		published := publishBatch(s, "events", standardEntries(10))
		if len(published.Texts["MessageId"]) < 2 || !strings.HasPrefix(published.Text("Code"), "Throttling") || strings.Contains(published.Text("SenderFault"), "true") {
			t.Errorf("PublishBatch got %+v", published)
		}
		if ids := slices.Sorted(slices.Values(published.Texts["Id"])); len(slices.Compact(ids)) != 10 {
			t.Errorf("PublishBatch has results for %s, want one for each of the ten entries", published.Text("Id"))
		}

		s.CreateSNSTopic("events.fifo", teststack.Attributes{"FifoTopic": "true"})
		if got := publishBatch(s, "events.fifo", teststack.BatchEntries("m", slices.Repeat([]string{"g"}, 10)...)).Outcome(); !strings.HasPrefix(got, "503 ServiceUnavailable "+teststack.PartlyThrottled) {
			t.Errorf("a FIFO PublishBatch got %s", got)
		}
	})
}
