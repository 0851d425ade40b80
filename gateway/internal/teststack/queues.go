package teststack

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/shard"
	"sqsgate/internal/testcheck"
	"sqsgate/partition"
)

// WantFirstReceive checks that the queue's only message is delivered, and that no earlier receive has counted.
func (s *Stack) WantFirstReceive(queueURL string) {
	s.T.Helper()
	got := s.Messages(queueURL, object{"AttributeNames": []string{"All"}})
	if len(got) != 1 {
		s.T.Fatalf("received %d messages, want 1", len(got))
	}
	if attributes, _ := got[0]["Attributes"].(object); attributes["ApproximateReceiveCount"] != "1" {
		s.T.Errorf("the message has the attributes %v, want a receive count of 1", attributes)
	}
}

const (
	OrdersURL    = `"QueueUrl":"http://127.0.0.1:9324/000000000000/orders"`
	BenchBody    = 1024 // bytes
	BenchCallers = 64
	BenchCalls   = 20 // of each caller
)

// Handle gives the handler a request with these members, without TCP, and expects success.
func (s *Stack) Handle(action, members string) (response []byte) {
	r := httptest.NewRequestWithContext(s.T.Context(), http.MethodPost, "http://127.0.0.1:9324/", strings.NewReader("{"+members+"}"))
	r.Header.Set("Content-Type", "application/x-amz-json-1.0")
	r.Header.Set("X-Amz-Target", "AmazonSQS."+action)
	w := httptest.NewRecorder()
	s.Handler.ServeHTTP(w, r)
	if w.Code != http.StatusOK {
		s.T.Fatalf("%s: %d %s", action, w.Code, w.Body)
	}
	return w.Body.Bytes()
}

// CPUTime returns the CPU time of the process for benchCalls calls by each of benchCallers goroutines.
func CPUTime(b *testing.B, call func()) time.Duration {
	var before, after syscall.Rusage
	testcheck.Must(b, syscall.Getrusage(syscall.RUSAGE_SELF, &before))
	var all sync.WaitGroup
	for range BenchCallers {
		all.Go(func() {
			for range BenchCalls {
				call()
			}
		})
	}
	all.Wait()
	testcheck.Must(b, syscall.Getrusage(syscall.RUSAGE_SELF, &after))
	return time.Duration(after.Utime.Nano() + after.Stime.Nano() - before.Utime.Nano() - before.Stime.Nano())
}

const FiveDays = 5 * 24 * time.Hour

// CountsLag is how long a count may miss a message that another gateway has stored.
const CountsLag = 5 * time.Second

func (s *Stack) WantVisible(queueURL string, want int) {
	s.T.Helper()
	got := s.Call("GetQueueAttributes", object{"QueueUrl": queueURL, "AttributeNames": []string{VisibleCount}})
	if n := Text(Member(got, "Attributes")[VisibleCount]); n != fmt.Sprint(want) {
		s.T.Errorf("%s messages are visible, want %d", n, want)
	}
}

// CatalogLog is the topic of the catalog's records.
const CatalogLog = "/local/sqsgate/catalog"

// Sharded returns the attributes of a queue with n shards.
func Sharded(name string, n int, more ...string) object {
	attributes := object{"YdbShards": fmt.Sprint(n)}
	if strings.HasSuffix(name, ".fifo") {
		attributes["FifoQueue"] = "true"
		attributes["DeduplicationScope"] = "messageGroup"
		attributes["ContentBasedDeduplication"] = "true"
	}
	for pair := range slices.Chunk(more, 2) {
		attributes[pair[0]] = pair[1]
	}
	return attributes
}

// GroupIn returns a message group that belongs to one of n shards.
func GroupIn(s, n int) string {
	for i := 0; ; i++ {
		if group := fmt.Sprint("g", i); shard.OfKey(partition.GroupHash(group), n) == s {
			return group
		}
	}
}

func (s *Stack) SendTo(queueURL string, shard, shards int, body string) object {
	s.T.Helper()
	return s.Call("SendMessage", object{"QueueUrl": queueURL, "MessageBody": body, "MessageGroupId": GroupIn(shard, shards)})
}

// TakeAll deletes and returns the messages that short polls find.
func (s *Stack) TakeAll(queueURL string) (bodies []string) {
	s.T.Helper()
	for range 1000 {
		got := s.Messages(queueURL, object{"WaitTimeSeconds": 0})
		if len(got) == 0 {
			break
		}
		for _, m := range got {
			bodies = append(bodies, Text(m["Body"]))
			s.Call("DeleteMessage", object{"QueueUrl": queueURL, "ReceiptHandle": m["ReceiptHandle"]})
		}
	}
	return bodies
}

// ShardOwner returns the gateway that owns a shard.
func (f *Fleet) ShardOwner(name string, s, n int) *FleetMember {
	at, _, _ := f.All[0].Cluster.Home(shard.Name("/local/"+name+"@ydb-sqs-consumer", s, n))
	return f.All[slices.IndexFunc(f.All, func(m *FleetMember) bool { return m.Name == at.Name })]
}

// InShardFleet runs a test with three gateways in virtual time.
func InShardFleet(t *testing.T, test func(t *testing.T, f *Fleet)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		test(t, (&Fleet{T: t, Net: NewNetwork(), Before: func() {}}).Open([]string{"a", "b", "c"}))
	})
}

const VisibleCount = "ApproximateNumberOfMessages"

func IsFIFO(name string) bool { return strings.HasSuffix(name, ".fifo") }

// MessagesOf returns the messages of a ReceiveMessage response.
func MessagesOf(response object) []object {
	all, _ := response["Messages"].([]any)
	list := make([]object, len(all))
	for i := range all {
		list[i], _ = all[i].(object)
	}
	return list
}

func Source(seed, n uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, n)) } //nolint:gosec // not for security

func (s *Stack) QueueNames() []string {
	s.T.Helper()
	var list []string
	urls, _ := s.Call("ListQueues", object{})["QueueUrls"].([]any)
	for _, u := range urls {
		_, name, _ := strings.Cut(Text(u), "/000000000000/")
		list = append(list, name)
	}
	return list
}

// Drain receives and deletes until nothing comes for a second, and returns the bodies.
func (s *Stack) Drain(queueURL string) []string {
	s.T.Helper()
	var got []string
	for {
		messages, _ := s.Again("ReceiveMessage", object{
			"QueueUrl": queueURL, "MaxNumberOfMessages": 10, "WaitTimeSeconds": 1,
		})["Messages"].([]any)
		if len(messages) == 0 {
			return got
		}
		for i := range messages {
			m, _ := messages[i].(object)
			got = append(got, Text(m["Body"]))
			s.Call("DeleteMessage", object{"QueueUrl": queueURL, "ReceiptHandle": m["ReceiptHandle"]})
		}
	}
}

func (s *Stack) URLOf(name string) string { return s.URL + "/000000000000/" + name }

// Again retries a call while the queue is unavailable, as SDKs do.
func (s *Stack) Again(action string, params object) (out object) {
	s.T.Helper()
	for range 20 {
		got, err := s.Send(s.T.Context(), s.Request(action, params))
		testcheck.Must(s.T, err)
		switch {
		case got.Status == http.StatusOK:
			testcheck.Must(s.T, json.Unmarshal(got.Body, &out))
			return out
		case got.Status != http.StatusServiceUnavailable:
			s.T.Fatalf("%s: %d %s", action, got.Status, got.Body)
		}
		testcheck.Sleep(100 * time.Millisecond)
	}
	s.T.Fatal("the queue does not come back")
	return nil
}
