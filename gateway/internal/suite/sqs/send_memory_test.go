package sqs_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
)

func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // The second collection empties the sync.Pools.
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// What the server keeps of a request does not keep the rest of the request alive. The test is
// not parallel because it measures the heap of the process.
func TestLargeRequestsAreNotKept(t *testing.T) {
	testsize.Slow(t)
	const rounds, size = 16, 500_000
	large := strings.Repeat("x", size)
	for name, request := range map[string]func(s *teststack.Stack, i int){
		"a small message in a padded request": func(s *teststack.Stack, _ int) {
			s.Call("SendMessage", object{"QueueUrl": "q", "MessageBody": "small", "Padding": large})
		},
		"a small message next to a duplicate": func(s *teststack.Stack, i int) {
			s.Call("SendMessageBatch", object{"QueueUrl": "q.fifo", "Entries": []object{
				{"Id": "a", "MessageBody": "small", "MessageGroupId": "g", "MessageDeduplicationId": fmt.Sprint(i)},
				{"Id": "b", "MessageBody": large, "MessageGroupId": "g", "MessageDeduplicationId": fmt.Sprint(i)},
			}})
		},
		"a queue name in a long URL": func(s *teststack.Stack, i int) {
			name := fmt.Sprint("q", i)
			s.CreateQueue(name, nil)
			s.Call("ListQueueTags", object{"QueueUrl": "http://" + large + "/000000000000/" + name})
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := teststack.Serve(t, teststack.Options{})
			s.CreateQueue("q", nil)
			s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
			request(s, rounds)
			before := liveHeap()
			for i := range rounds {
				request(s, i)
			}
			if kept := liveHeap() - before; kept > rounds*size/2 {
				t.Errorf("%d requests of %d bytes left %d bytes in memory", rounds, size, kept)
			}
		})
	}
}
