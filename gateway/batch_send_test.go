package gateway_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway"
	"sqsgate/internal/testcheck"
	"sqsgate/partition"
	"sqsgate/topicd"
)

const partlyThrottled = "A part of the batch was stored, and the rest was throttled."

// batchReply is the response to a SendMessageBatch.
type batchReply struct {
	Code       string `json:"-"` // "OK" for status 200
	Message    string
	Successful []struct{ ID string }
	Failed     []struct {
		ID, Code    string
		SenderFault bool
	}
}

// String gives the code of a failed request, or else the number of successful entries and the failed ones.
func (r batchReply) String() string {
	if r.Code != "OK" {
		return r.Code
	}
	return fmt.Sprint(len(r.Successful), " ", r.Failed)
}

// tryBatch sends a batch that may fail. It may be called from any goroutine.
func (s *stack) tryBatch(ctx context.Context, queueURL string, entries []object) (r batchReply) {
	s.t.Helper()
	got, err := s.send(ctx, s.request("SendMessageBatch", object{"QueueUrl": queueURL, "Entries": entries}))
	if err == nil {
		err = json.Unmarshal(got.body, &r)
	}
	if err != nil {
		s.t.Error(err)
	}

	r.Code = "OK"
	if got.status != http.StatusOK {
		r.Code, _, _ = strings.Cut(got.header.Get("X-Amzn-Query-Error"), ";")
	}
	return r
}

// offerBatch sends a batch to a FIFO queue, and reports whether it was throttled. Any other failure is an error.
func (s *stack) offerBatch(queueURL string, entries []object) (throttled bool) {
	s.t.Helper()
	r := s.tryBatch(s.t.Context(), queueURL, entries)
	throttled = r.Code == "RequestThrottled" || strings.HasPrefix(r.Message, partlyThrottled)
	if !throttled && len(r.Successful) != len(entries) {
		s.t.Errorf("a batch got %v: %s", r, r.Message)
	}
	return throttled
}

// entriesIn returns an entry for each group. Its body and deduplication ID are the prefix and its index.
func entriesIn(prefix string, groups ...string) (entries []object) {
	for i, group := range groups {
		body := fmt.Sprint(prefix, i)
		entries = append(entries, object{"Id": fmt.Sprint(i), "MessageBody": body, "MessageGroupId": group, "MessageDeduplicationId": body})
	}
	return entries
}

// repeated returns the group n times.
func repeated(group string, n int) []string { return slices.Repeat([]string{group}, n) }

// publishBatch publishes entries of SendMessageBatch.
func (s *stack) publishBatch(topic string, entries []object) snsReply {
	params := []string{"TopicArn", topicPrefix + topic}
	for i, e := range entries {
		for name, value := range e {
			params = append(params, fmt.Sprint("PublishBatchRequestEntries.member.", i+1, ".", strings.TrimSuffix(name, "Body")), text(value))
		}
	}
	return s.serveXML(s.snsRequest("PublishBatch", params...))
}

// atRate limits each FIFO partition, and lets no send wait.
func atRate(perSecond int) func(*partition.Options) {
	return func(o *partition.Options) {
		o.FIFORate = perSecond
		o.ThrottleWait = -1
	}
}

// oneAtATime makes a partition throttle all messages of a call but the first. A call takes the given time.
func oneAtATime(latency time.Duration) parts {
	return parts{
		pool:   func(o *partition.Options) { o.MaxQueuedBytes = 1 },
		server: func(o *topicd.Options) { o.Latency = latency },
	}
}

func standardEntries(n int) (entries []object) {
	for i := range n {
		entries = append(entries, object{"Id": fmt.Sprint(i), "MessageBody": fmt.Sprint("m", i)})
	}
	return entries
}

func wantReply(t *testing.T, got batchReply, want string) {
	t.Helper()
	if got.String() != want {
		t.Errorf("the batch got %v (%s), want %s", got, got.Message, want)
	}
}

func (s *stack) wantDrainedInOrder(queueURL, want string) {
	s.t.Helper()
	if got := strings.Join(s.drain(queueURL), " "); got != want {
		s.t.Errorf("the queue has %q, want %q", got, want)
	}
}

func TestFIFOBatchIsAdmittedOrThrottledWhole(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{pool: atRate(2)}, func(t *testing.T, s *stack) {
		q := s.create("q.fifo", object{"FifoQueue": "true"})
		wantReply(t, s.tryBatch(t.Context(), q, entriesIn("a", repeated("g", 4)...)), "4 []")

		second := entriesIn("b", repeated("g", 3)...)
		second[1]["MessageBody"] = "\x00"
		began := time.Now()
		wantReply(t, s.tryBatch(t.Context(), q, second), "RequestThrottled")
		if took := time.Since(began); took > 0 {
			t.Errorf("the rejection took %v", took)
		}
		s.wantDrainedInOrder(q, "a0 a1 a2 a3")

		testcheck.Elapse(2 * time.Second)
		wantReply(t, s.tryBatch(t.Context(), q, second), "2 [{1 InvalidMessageContents true}]")
		s.wantDrainedInOrder(q, "b0 b2")
	})
}

func TestFIFOPublishBatchIsAdmittedOrThrottledWhole(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{pool: atRate(2)}, func(t *testing.T, s *stack) {
		q := s.create("q.fifo", object{"FifoQueue": "true"})
		s.subscribeRaw(s.fanOut("events.fifo", settings{"FifoTopic": "true"}), "q.fifo")

		if r := s.publishBatch("events.fifo", entriesIn("a", repeated("g", 4)...)); len(r.texts["MessageId"]) != 4 {
			t.Errorf("the first batch got %+v, want four IDs", r)
		}
		if got := s.publishBatch("events.fifo", entriesIn("b", "g", "g")).outcome(); !strings.HasPrefix(got, "400 Throttling") {
			t.Errorf("the second batch got %s", got)
		}
		s.wantDrainedInOrder(q, "a0 a1 a2 a3")
	})
}

// twoShards returns a queue with two shards, whose first shard has no room for about the given time, even for a resend.
func twoShards(t *testing.T, f *fleet, full time.Duration) (queueURL string, mixed []object) {
	t.Helper()
	f.t, f.net, f.before = t, newNetwork(), func() {}
	f.configurePool = atRate(1)
	f.open([]string{"a", "b"})
	queueURL = f.all[0].create("q.fifo", sharded("q.fifo", 2))

	hot, cold := groupIn(0, 2), groupIn(1, 2)
	f.all[0].offerBatch(queueURL, entriesIn("fill", repeated(hot, int(full/time.Second)+1)...))
	f.all[0].offerBatch(queueURL, entriesIn("fill-loan", hot, cold))
	testcheck.Elapse(time.Second)
	return queueURL, entriesIn("m", hot, cold, hot)
}

// drainMixed returns the bodies in a queue of twoShards, without those that have filled it.
func (s *stack) drainMixed(queueURL string) []string {
	return slices.DeleteFunc(s.drain(queueURL), func(body string) bool { return strings.HasPrefix(body, "fill") })
}

func TestThrottledShardOfABatchIsSentAgain(t *testing.T) {
	t.Parallel()
	for gateway := range 2 { // One of them forwards to the shard's owner.
		synctest.Test(t, func(t *testing.T) {
			f := new(fleet)
			q, mixed := twoShards(t, f, time.Second)

			wantReply(t, f.all[gateway].tryBatch(t.Context(), q, mixed), "3 []")

			if totals, _ := f.shardOwner("q.fifo", 0, 2).pool.Writes("/local/q.fifo"); totals.Rejected != 3 {
				t.Errorf("the owner counts %d rejections, want two entries and the loan", totals.Rejected)
			}
			if got := f.all[0].drainMixed(q); len(got) != 3 || !slices.Contains(got, "m1") || slices.Index(got, "m0") > slices.Index(got, "m2") {
				t.Errorf("the queue has %v", got)
			}
		})
	}
}

func TestPartlyThrottledBatchFailsAndIsNoOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := &fleet{configure: func(o *gateway.Options) { o.Registerer = prometheus.NewRegistry() }}
		q, mixed := twoShards(t, f, 9*time.Second)
		s := f.all[0]

		for range 3 { // The stored entry is a duplicate in the retries.
			began := time.Now()
			r := s.tryBatch(t.Context(), q, mixed)
			if took := time.Since(began); r.Code != "ServiceUnavailable" || !strings.HasPrefix(r.Message, partlyThrottled) || took != 2*time.Second {
				t.Errorf("the batch got %v (%s) after %v, want the error of a partly throttled batch after 2 s", r, r.Message, took)
			}
		}
		if err := s.server.Unserved(); err != nil {
			t.Errorf("the queue counts as unserved: %v", err)
		}
		if got := s.requestsByCode("SendMessageBatch"); fmt.Sprint(got) != "map[OK:2 PartlyThrottled:3]" {
			t.Errorf("the requests are counted as %v", got)
		}

		testcheck.Elapse(3 * time.Second)
		wantReply(t, s.tryBatch(t.Context(), q, mixed), "3 []")
		got := s.drainMixed(q)
		slices.Sort(got)
		if fmt.Sprint(got) != "[m0 m1 m2]" {
			t.Errorf("the queue has %v, want each message once", got)
		}
	})
}

// requestsByCode returns the counts of sqsgate_gateway_requests_total for an action.
func (s *stack) requestsByCode(action string) map[string]float64 {
	s.t.Helper()
	registry, _ := s.metrics.(*prometheus.Registry)
	families, err := registry.Gather()
	testcheck.Must(s.t, err)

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
		f := &fleet{configure: func(o *gateway.Options) { o.RequestTimeout = time.Second }}
		q, mixed := twoShards(t, f, 9*time.Second)

		began := time.Now()
		r := f.all[0].tryBatch(t.Context(), q, mixed)

		if took := time.Since(began); !strings.HasPrefix(r.Message, partlyThrottled) || took < 400*time.Millisecond || took > 700*time.Millisecond {
			t.Errorf("the batch got %v (%s) after %v", r, r.Message, took)
		}
	})
}

func TestResentEntriesKeepTheirOrder(t *testing.T) {
	t.Parallel()
	inBubble(t, oneAtATime(0), func(t *testing.T, s *stack) {
		q := s.create("q.fifo", object{"FifoQueue": "true"})
		wantReply(t, s.tryBatch(t.Context(), q, entriesIn("m", repeated("g", 4)...)), "4 []")
		s.wantDrainedInOrder(q, "m0 m1 m2 m3")
	})
}

// dropWritesOf makes the topic server ignore the write requests whose first message has the body.
func (s *stack) dropWritesOf(body string) (undo func()) {
	return s.control.Intercept(func(p topicd.Passing) topicd.Fault {
		request, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromClient)
		messages := request.GetWriteRequest().GetMessages()
		return topicd.Fault{Drop: len(messages) > 0 && bytes.Equal(messages[0].GetData(), []byte(body))}
	})
}

func TestUnavailablePartitionFailsAFIFOBatch(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		q := s.create("q.fifo", object{"FifoQueue": "true", "YdbMinActivePartitions": "2"})
		entries := entriesIn("m", groupIn(0, 2), groupIn(1, 2))
		undo := s.dropWritesOf("m1")

		r := s.tryBatch(t.Context(), q, entries)
		if r.Code != "ServiceUnavailable" || strings.Contains(r.Message, "throttled") {
			t.Errorf("the batch got %v (%s), want an outage", r, r.Message)
		}
		s.wantDrainedInOrder(q, "m0")

		undo()
		s.again("SendMessageBatch", object{"QueueUrl": q, "Entries": entries})
		s.wantDrainedInOrder(q, "m1")
	})
}

func TestStandardBatchFailsOnlyIfNothingIsStored(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		q := s.create("q", nil)
		entries := standardEntries(3)
		entries[0]["MessageBody"] = "\x00"
		undo := s.control.ThrottleWrites("q", 0)

		wantReply(t, s.tryBatch(t.Context(), q, entries), "RequestThrottled")

		undo()
		s.wantDrainedInOrder(q, "")
	})
}

func TestThrottledRestOfAStandardBatchIsSentAgain(t *testing.T) {
	t.Parallel()
	inBubble(t, oneAtATime(0), func(t *testing.T, s *stack) {
		q := s.create("q", nil)
		wantReply(t, s.tryBatch(t.Context(), q, standardEntries(3)), "3 []")
		s.wantDrainedInOrder(q, "m0 m1 m2")
	})
}

// The time for resends suffices for only some entries.
func TestThrottledEntryIsNotTheSendersFault(t *testing.T) {
	t.Parallel()
	inBubble(t, oneAtATime(400*time.Millisecond), func(t *testing.T, s *stack) {
		r := s.tryBatch(t.Context(), s.create("q", nil), standardEntries(10))
		if len(r.Successful) < 2 || len(r.Failed) == 0 || len(r.Successful)+len(r.Failed) != 10 {
			t.Errorf("the batch got %v, want some of each result", r)
		}
		for _, f := range r.Failed {
			if f.Code != "RequestThrottled" || f.SenderFault {
				t.Errorf("an entry got %+v", f)
			}
		}

		s.fanOut("events", nil)
		published := s.publishBatch("events", standardEntries(10))
		if len(published.texts["MessageId"]) < 2 || !strings.HasPrefix(published.text("Code"), "Throttling") || strings.Contains(published.text("SenderFault"), "true") {
			t.Errorf("PublishBatch got %+v", published)
		}
		if ids := slices.Sorted(slices.Values(published.texts["Id"])); len(slices.Compact(ids)) != 10 {
			t.Errorf("PublishBatch has results for %s, want one for each of the ten entries", published.text("Id"))
		}

		s.fanOut("events.fifo", settings{"FifoTopic": "true"})
		if got := s.publishBatch("events.fifo", entriesIn("m", repeated("g", 10)...)).outcome(); !strings.HasPrefix(got, "503 ServiceUnavailable "+partlyThrottled) {
			t.Errorf("a FIFO PublishBatch got %s", got)
		}
	})
}

func TestSendResultsByEntry(t *testing.T) {
	t.Parallel()
	byEntry := func(o *gateway.Options) { o.SendResultsByEntry = true }
	synctest.Test(t, func(t *testing.T) {
		f := (&fleet{t: t, net: newNetwork(), before: func() {}, configure: byEntry, configurePool: atRate(1)}).open([]string{"a", "b"})
		q := f.all[0].create("q.fifo", object{"FifoQueue": "true"})

		for _, m := range f.all {
			wantReply(t, m.tryBatch(t.Context(), q, entriesIn(m.name, "g", "h")), "1 [{1 RequestThrottled false}]")
			wantReply(t, m.tryBatch(t.Context(), q, entriesIn("never", "g")), "0 [{0 RequestThrottled false}]")
			testcheck.Elapse(time.Second)
		}
	})
}
