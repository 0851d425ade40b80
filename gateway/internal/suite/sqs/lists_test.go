package sqs_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/partition"
)

// fill appends the records of many queues to the catalog log, as another gateway would. Listing does not need
// their topics. Every tenth queue has the dead-letter queue q00000.
func fill(s *teststack.Stack, queues int) {
	s.T.Helper()
	for from := 0; from < queues; from += 1000 {
		messages := make([]partition.Message, 0, 1000)
		for i := from; i < min(from+1000, queues); i++ {
			set := ""
			if i%10 == 1 {
				set = `,"set":{"RedrivePolicy":"{\"deadLetterTargetArn\":\"arn:aws:sqs:us-east-1:000000000000:q00000\",\"maxReceiveCount\":3}"}`
			}
			record := fmt.Sprintf(`{"v":1,"op":"create","name":"q%05d","incarnation":"%d","bound":true%s}`, i, i+1, set)
			messages = append(messages, partition.Message{Record: codec.Record{Codec: codec.Raw, Data: []byte(record)}})
		}
		for _, r := range s.Pool.Write(s.T.Context(), partition.Topic{Path: teststack.CatalogTopic}, messages) {
			testcheck.Must(s.T, r.Err)
		}
	}
}

// pages follows the tokens of a list and returns all names.
func pages(s *teststack.Stack, action, list string, params object) (names []string, calls int) {
	s.T.Helper()
	for {
		got := s.Call(action, params)
		urls, _ := got[list].([]any)
		for _, u := range urls {
			names = append(names, teststack.Text(u)[strings.LastIndexByte(teststack.Text(u), '/')+1:])
		}
		calls++
		if params["NextToken"] = got["NextToken"]; params["NextToken"] == nil {
			return names, calls
		}
	}
}

func TestTenThousandQueues(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	const queues = 10000
	s := teststack.Serve(t, teststack.Options{})
	s.Call("ListQueues", object{}) // the catalog has been read
	fill(s, queues)
	testcheck.Eventually(t, 10*time.Second, "all queues are known", func() bool { return len(s.Catalog.List("", "", queues+1)) == queues })

	got := s.Call("ListQueues", object{})
	if urls, _ := got["QueueUrls"].([]any); len(urls) != 1000 || got["NextToken"] != nil {
		t.Errorf("without MaxResults: %d queues, token %v", len(urls), got["NextToken"])
	}
	names, calls := pages(s, "ListQueues", "QueueUrls", object{"MaxResults": 300})
	if len(names) != queues || calls != 34 || !slices.IsSorted(names) || len(slices.Compact(names)) != queues {
		t.Errorf("%d names in %d pages, sorted %v", len(names), calls, slices.IsSorted(names))
	}
	if names, _ := pages(s, "ListQueues", "QueueUrls", object{"MaxResults": 1000, "QueueNamePrefix": "q012"}); len(names) != 100 {
		t.Errorf("%d names with the prefix", len(names))
	}
	sources, calls := pages(s, "ListDeadLetterSourceQueues", "queueUrls", object{"QueueUrl": "q00000", "MaxResults": 400})
	if len(sources) != queues/10 || calls != 3 || sources[0] != "q00001" || !slices.IsSorted(sources) {
		t.Errorf("%d sources in %d pages", len(sources), calls)
	}

	// A loaded catalog is still listed while its topic is unreachable.
	s.Control.Fail("StreamRead", 1000, Ydb.StatusIds_UNAVAILABLE)
	s.Control.KillSessions(teststack.CatalogTopic)
	testcheck.Eventually(t, 10*time.Second, "the log is lost", func() bool { return s.Catalog.Ready() != nil })
	if names, _ := pages(s, "ListQueues", "QueueUrls", object{"MaxResults": 1000}); len(names) != queues {
		t.Errorf("%d names while the log is out of reach", len(names))
	}
}

func BenchmarkListSources(b *testing.B) {
	s := teststack.Serve(b, teststack.Options{})
	s.Call("ListQueues", object{})
	fill(s, 10000)
	for len(s.Catalog.List("", "", 10001)) < 10000 {
		s.Call("ListQueues", object{})
	}
	for b.Loop() {
		s.Call("ListDeadLetterSourceQueues", object{"QueueUrl": "q00000"})
	}
}
