package scaling_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/gateway"
	"sqsgate/gateway/internal/teststack"
	"sqsgate/internal/testcheck"
)

// publishBatch publishes entries of SendMessageBatch.
func publishBatch(s *teststack.Stack, topic string, entries []object) teststack.SNSReply {
	params := []string{"TopicArn", teststack.TopicPrefix + topic}
	for i, e := range entries {
		for name, value := range e {
			params = append(params, fmt.Sprint("PublishBatchRequestEntries.member.", i+1, ".", strings.TrimSuffix(name, "Body")), teststack.Text(value))
		}
	}
	return s.ServeXML(s.SNSRequest("PublishBatch", params...))
}

func wantDrainedInOrder(s *teststack.Stack, queueURL, want string) {
	s.T.Helper()
	if got := strings.Join(s.Drain(queueURL), " "); got != want {
		s.T.Errorf("the queue has %q, want %q", got, want)
	}
}

func TestFIFOBatchIsAdmittedOrThrottledWhole(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{Pool: teststack.AtRate(2)}, func(t *testing.T, s *teststack.Stack) {
		q := s.Create("q.fifo", object{"FifoQueue": "true"})
		teststack.WantReply(t, s.TryBatch(t.Context(), q, teststack.EntriesIn("a", teststack.Repeated("g", 4)...)), "4 []")

		second := teststack.EntriesIn("b", teststack.Repeated("g", 3)...)
		second[1]["MessageBody"] = "\x00"
		began := time.Now()
		teststack.WantReply(t, s.TryBatch(t.Context(), q, second), "RequestThrottled")
		if took := time.Since(began); took > 0 {
			t.Errorf("the rejection took %v", took)
		}
		wantDrainedInOrder(s, q, "a0 a1 a2 a3")

		testcheck.Elapse(2 * time.Second)
		teststack.WantReply(t, s.TryBatch(t.Context(), q, second), "2 [{1 InvalidMessageContents true}]")
		wantDrainedInOrder(s, q, "b0 b2")
	})
}

func TestFIFOPublishBatchIsAdmittedOrThrottledWhole(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{Pool: teststack.AtRate(2)}, func(t *testing.T, s *teststack.Stack) {
		q := s.Create("q.fifo", object{"FifoQueue": "true"})
		s.SubscribeRaw(s.FanOut("events.fifo", teststack.Settings{"FifoTopic": "true"}), "q.fifo")

		if r := publishBatch(s, "events.fifo", teststack.EntriesIn("a", teststack.Repeated("g", 4)...)); len(r.Texts["MessageId"]) != 4 {
			t.Errorf("the first batch got %+v, want four IDs", r)
		}
		if got := publishBatch(s, "events.fifo", teststack.EntriesIn("b", "g", "g")).Outcome(); !strings.HasPrefix(got, "400 Throttling") {
			t.Errorf("the second batch got %s", got)
		}
		wantDrainedInOrder(s, q, "a0 a1 a2 a3")
	})
}

// drainMixed returns the bodies in a queue of twoShards, without those that have filled it.
func drainMixed(s *teststack.Stack, queueURL string) []string {
	return slices.DeleteFunc(s.Drain(queueURL), func(body string) bool { return strings.HasPrefix(body, "fill") })
}

func TestThrottledShardOfABatchIsSentAgain(t *testing.T) {
	t.Parallel()
	for gateway := range 2 { // One of them forwards to the shard's owner.
		synctest.Test(t, func(t *testing.T) {
			f := new(teststack.Fleet)
			q, mixed := teststack.TwoShards(t, f, time.Second)

			teststack.WantReply(t, f.All[gateway].TryBatch(t.Context(), q, mixed), "3 []")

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
		f := &teststack.Fleet{Configure: func(o *gateway.Options) { o.Registerer = prometheus.NewRegistry() }}
		q, mixed := teststack.TwoShards(t, f, 9*time.Second)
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
		teststack.WantReply(t, s.TryBatch(t.Context(), q, mixed), "3 []")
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
		f := &teststack.Fleet{Configure: func(o *gateway.Options) { o.RequestTimeout = time.Second }}
		q, mixed := teststack.TwoShards(t, f, 9*time.Second)

		began := time.Now()
		r := f.All[0].TryBatch(t.Context(), q, mixed)

		if took := time.Since(began); !strings.HasPrefix(r.Message, teststack.PartlyThrottled) || took < 400*time.Millisecond || took > 700*time.Millisecond {
			t.Errorf("the batch got %v (%s) after %v", r, r.Message, took)
		}
	})
}

func TestResentEntriesKeepTheirOrder(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.OneAtATime(0), func(t *testing.T, s *teststack.Stack) {
		q := s.Create("q.fifo", object{"FifoQueue": "true"})
		teststack.WantReply(t, s.TryBatch(t.Context(), q, teststack.EntriesIn("m", teststack.Repeated("g", 4)...)), "4 []")
		wantDrainedInOrder(s, q, "m0 m1 m2 m3")
	})
}

func TestUnavailablePartitionFailsAFIFOBatch(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{}, func(t *testing.T, s *teststack.Stack) {
		q := s.Create("q.fifo", object{"FifoQueue": "true", "YdbMinActivePartitions": "2"})
		entries := teststack.EntriesIn("m", teststack.GroupIn(0, 2), teststack.GroupIn(1, 2))
		undo := s.DropWritesOf("m1")

		r := s.TryBatch(t.Context(), q, entries)
		if r.Code != "ServiceUnavailable" || strings.Contains(r.Message, "throttled") {
			t.Errorf("the batch got %v (%s), want an outage", r, r.Message)
		}
		wantDrainedInOrder(s, q, "m0")

		undo()
		s.Again("SendMessageBatch", object{"QueueUrl": q, "Entries": entries})
		wantDrainedInOrder(s, q, "m1")
	})
}

func TestStandardBatchFailsOnlyIfNothingIsStored(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{}, func(t *testing.T, s *teststack.Stack) {
		q := s.Create("q", nil)
		entries := teststack.StandardEntries(3)
		entries[0]["MessageBody"] = "\x00"
		undo := s.Control.ThrottleWrites("q", 0)

		teststack.WantReply(t, s.TryBatch(t.Context(), q, entries), "RequestThrottled")

		undo()
		wantDrainedInOrder(s, q, "")
	})
}

func TestThrottledRestOfAStandardBatchIsSentAgain(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.OneAtATime(0), func(t *testing.T, s *teststack.Stack) {
		q := s.Create("q", nil)
		teststack.WantReply(t, s.TryBatch(t.Context(), q, teststack.StandardEntries(3)), "3 []")
		wantDrainedInOrder(s, q, "m0 m1 m2")
	})
}

// The time for resends suffices for only some entries.
func TestThrottledEntryIsNotTheSendersFault(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.OneAtATime(400*time.Millisecond), func(t *testing.T, s *teststack.Stack) {
		r := s.TryBatch(t.Context(), s.Create("q", nil), teststack.StandardEntries(10))
		if len(r.Successful) < 2 || len(r.Failed) == 0 || len(r.Successful)+len(r.Failed) != 10 {
			t.Errorf("the batch got %v, want some of each result", r)
		}
		for _, f := range r.Failed {
			if f.Code != "RequestThrottled" || f.SenderFault {
				t.Errorf("an entry got %+v", f)
			}
		}

		s.FanOut("events", nil)
		published := publishBatch(s, "events", teststack.StandardEntries(10))
		if len(published.Texts["MessageId"]) < 2 || !strings.HasPrefix(published.Text("Code"), "Throttling") || strings.Contains(published.Text("SenderFault"), "true") {
			t.Errorf("PublishBatch got %+v", published)
		}
		if ids := slices.Sorted(slices.Values(published.Texts["Id"])); len(slices.Compact(ids)) != 10 {
			t.Errorf("PublishBatch has results for %s, want one for each of the ten entries", published.Text("Id"))
		}

		s.FanOut("events.fifo", teststack.Settings{"FifoTopic": "true"})
		if got := publishBatch(s, "events.fifo", teststack.EntriesIn("m", teststack.Repeated("g", 10)...)).Outcome(); !strings.HasPrefix(got, "503 ServiceUnavailable "+teststack.PartlyThrottled) {
			t.Errorf("a FIFO PublishBatch got %s", got)
		}
	})
}

func TestSendResultsByEntry(t *testing.T) {
	t.Parallel()
	byEntry := func(o *gateway.Options) { o.SendResultsByEntry = true }
	synctest.Test(t, func(t *testing.T) {
		f := (&teststack.Fleet{T: t, Net: teststack.NewNetwork(), Before: func() {}, Configure: byEntry, ConfigurePool: teststack.AtRate(1)}).Open([]string{"a", "b"})
		q := f.All[0].Create("q.fifo", object{"FifoQueue": "true"})

		for _, m := range f.All {
			teststack.WantReply(t, m.TryBatch(t.Context(), q, teststack.EntriesIn(m.Name, "g", "h")), "1 [{1 RequestThrottled false}]")
			teststack.WantReply(t, m.TryBatch(t.Context(), q, teststack.EntriesIn("never", "g")), "0 [{0 RequestThrottled false}]")
			testcheck.Elapse(time.Second)
		}
	})
}
