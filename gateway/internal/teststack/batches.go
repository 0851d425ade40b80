package teststack

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testcheck"
	"sqsgate/partition"
	"sqsgate/topicd"
)

const PartlyThrottled = "A part of the batch was stored, and the rest was throttled."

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

// TryBatch sends a batch that may fail. It may be called from any goroutine.
func (s *Stack) TryBatch(ctx context.Context, queueURL string, entries []object) (r batchReply) {
	s.T.Helper()
	got, err := s.Send(ctx, s.Request("SendMessageBatch", object{"QueueUrl": queueURL, "Entries": entries}))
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

// EntriesIn returns an entry for each group. Its body and deduplication ID are the prefix and its index.
func EntriesIn(prefix string, groups ...string) (entries []object) {
	for i, group := range groups {
		body := fmt.Sprint(prefix, i)
		entries = append(entries, object{"Id": fmt.Sprint(i), "MessageBody": body, "MessageGroupId": group, "MessageDeduplicationId": body})
	}
	return entries
}

// Repeated returns the group n times.
func Repeated(group string, n int) []string { return slices.Repeat([]string{group}, n) }

// AtRate limits each FIFO partition, and lets no send wait.
func AtRate(perSecond int) func(*partition.Options) {
	return func(o *partition.Options) {
		o.FIFORate = perSecond
		o.ThrottleWait = -1
	}
}

// OneAtATime makes a partition throttle all messages of a call but the first. A call takes the given time.
func OneAtATime(latency time.Duration) Parts {
	return Parts{
		Pool:   func(o *partition.Options) { o.MaxQueuedBytes = 1 },
		Server: func(o *topicd.Options) { o.Latency = latency },
	}
}

func StandardEntries(n int) (entries []object) {
	for i := range n {
		entries = append(entries, object{"Id": fmt.Sprint(i), "MessageBody": fmt.Sprint("m", i)})
	}
	return entries
}

func WantReply(t *testing.T, got batchReply, want string) {
	t.Helper()
	if got.String() != want {
		t.Errorf("the batch got %v (%s), want %s", got, got.Message, want)
	}
}

// TwoShards returns a queue with two shards, whose first shard has no room for about the given time, even for a resend.
func TwoShards(t *testing.T, f *Fleet, full time.Duration) (queueURL string, mixed []object) {
	t.Helper()
	f.T = t
	f.Net = NewNetwork()
	f.Before = func() {}
	f.ConfigurePool = AtRate(1)
	f.Open([]string{"a", "b"})
	queueURL = f.All[0].Create("q.fifo", Sharded("q.fifo", 2))

	hot, cold := GroupIn(0, 2), GroupIn(1, 2)
	f.All[0].OfferBatch(queueURL, EntriesIn("fill", Repeated(hot, int(full/time.Second)+1)...))
	f.All[0].OfferBatch(queueURL, EntriesIn("fill-loan", hot, cold))
	testcheck.Elapse(time.Second)
	return queueURL, EntriesIn("m", hot, cold, hot)
}

// DropWritesOf makes the topic server ignore the write requests whose first message has the body.
func (s *Stack) DropWritesOf(body string) (undo func()) {
	return s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
		request, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromClient)
		messages := request.GetWriteRequest().GetMessages()
		return topicd.Fault{Drop: len(messages) > 0 && bytes.Equal(messages[0].GetData(), []byte(body))}
	})
}
