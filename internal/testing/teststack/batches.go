package teststack

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsgate/gateway"
	"sqsgate/internal/testing/testcheck"
)

// PartlyThrottled begins the error message for a batch that was stored only in part.
const PartlyThrottled = "A part of the batch was stored, and the rest was throttled."

// BatchResponse is the response to a SendMessageBatch.
type BatchResponse struct {
	Code       string `json:"-"` // "OK" for status 200
	Message    string
	Successful []struct{ ID string }
	Failed     []struct {
		ID, Code    string
		SenderFault bool
	}
}

// String gives the code of a failed request, or else the number of successful entries and the failed ones.
func (r BatchResponse) String() string {
	if r.Code != "OK" {
		return r.Code
	}
	return fmt.Sprint(len(r.Successful), " ", r.Failed)
}

// TryBatch sends a batch that may fail. It may be called from any goroutine.
func (s *Stack) TryBatch(ctx context.Context, queueURL string, entries []object) (r BatchResponse) {
	s.T.Helper()
	got, err := s.Do(ctx, s.Request("SendMessageBatch", object{"QueueUrl": queueURL, "Entries": entries}))
	if err == nil {
		err = json.Unmarshal(got.Body, &r)
	}
	if err != nil {
		s.T.Error(err)
	}

	r.Code = "OK"
	if got.Status != http.StatusOK {
		r.Code, _, _ = strings.Cut(got.Header.Get("X-Amzn-Query-Error"), ";")
	}
	return r
}

// OfferBatch sends a batch to a FIFO queue, and reports whether it was throttled. Any other failure is an error.
func (s *Stack) OfferBatch(queueURL string, entries []object) (throttled bool) {
	s.T.Helper()
	r := s.TryBatch(s.T.Context(), queueURL, entries)
	throttled = r.Code == "RequestThrottled" || strings.HasPrefix(r.Message, PartlyThrottled)
	if !throttled && len(r.Successful) != len(entries) {
		s.T.Errorf("a batch got %v: %s", r, r.Message)
	}
	return throttled
}

// WantBatch compares a response, as [BatchResponse.String] formats it.
func WantBatch(t *testing.T, got BatchResponse, want string) {
	t.Helper()
	if got.String() != want {
		t.Errorf("the batch got %v (%s), want %s", got, got.Message, want)
	}
}

// BatchEntries returns an entry for each group. Its body and deduplication ID are the prefix and its index.
func BatchEntries(prefix string, groups ...string) (entries []object) {
	for i, group := range groups {
		body := fmt.Sprint(prefix, i)
		entries = append(entries, object{"Id": fmt.Sprint(i), "MessageBody": body, "MessageGroupId": group, "MessageDeduplicationId": body})
	}
	return entries
}

// NewFleetWithFullShard starts two gateways with the queue q.fifo. The first of its two shards throttles every send for
// about the given time, even a resend. mixed is a batch for both shards. configure is [FleetOptions.Gateway].
func NewFleetWithFullShard(t *testing.T, full time.Duration, configure func(*gateway.Options)) (f *Fleet, queueURL string, mixed []object) {
	t.Helper()
	f = NewFleet(t, FleetOptions{Gateway: configure, Pool: FIFORate(1)}, "a", "b")
	queueURL = f.All[0].CreateQueue("q.fifo", Sharded("q.fifo", 2))

	hot, cold := GroupInShard(0, 2), GroupInShard(1, 2)
	f.All[0].OfferBatch(queueURL, BatchEntries("fill", slices.Repeat([]string{hot}, int(full/time.Second)+1)...))
	f.All[0].OfferBatch(queueURL, BatchEntries("fill-loan", hot, cold))
	testcheck.Elapse(time.Second)

	return f, queueURL, BatchEntries("m", hot, cold, hot)
}
