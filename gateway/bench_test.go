package gateway_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"sqsgate/internal/testcheck"
)

const (
	ordersURL    = `"QueueUrl":"http://127.0.0.1:9324/000000000000/orders"`
	benchBody    = 1024 // bytes
	benchCallers = 64
	benchCalls   = 20 // of each caller
)

// handle gives the handler a request with these members, without TCP, and expects success.
func (s *stack) handle(action, members string) (response []byte) {
	r := httptest.NewRequestWithContext(s.t.Context(), http.MethodPost, "http://127.0.0.1:9324/", strings.NewReader("{"+members+"}"))
	r.Header.Set("Content-Type", "application/x-amz-json-1.0")
	r.Header.Set("X-Amz-Target", "AmazonSQS."+action)
	w := httptest.NewRecorder()
	s.handler.ServeHTTP(w, r)
	if w.Code != http.StatusOK {
		s.t.Fatalf("%s: %d %s", action, w.Code, w.Body)
	}
	return w.Body.Bytes()
}

// BenchmarkSendMessage is one 1 KiB send after another through the whole process
// without TCP, the topic server's file system in memory.
func BenchmarkSendMessage(b *testing.B) {
	s := newStack(b, nil)
	s.create("orders", nil)
	send := ordersURL + `,"MessageBody":"` + strings.Repeat("x", benchBody) + `"`
	b.ReportAllocs()
	for b.Loop() {
		s.handle("SendMessage", send)
	}
}

// BenchmarkGetQueueURL measures the HTTP front end alone.
func BenchmarkGetQueueURL(b *testing.B) {
	s := newStack(b, nil)
	s.create("orders", nil)
	b.ReportAllocs()
	for b.Loop() {
		s.handle("GetQueueUrl", `"QueueName":"orders"`)
	}
}

// BenchmarkForward has 64 callers receive and delete 1 KiB messages, alternately at the queue owner
// and at another gateway that reaches it over TCP. The difference in CPU time is the cost of
// forwarding for both gateways. They share a process, so it excludes switches between processes.
func BenchmarkForward(b *testing.B) {
	f := newFleet(b, "a", "b")
	f.all[0].create("orders", nil)
	home, others := f.home("orders")
	send := ordersURL + `,"MessageBody":"` + strings.Repeat("x", benchBody) + `"`
	var took [2]time.Duration
	for b.Loop() {
		for i, at := range []*fleetMember{home, others[0]} {
			cpuTime(b, func() { home.handle("SendMessage", send) })
			took[i] += cpuTime(b, func() {
				_, rest, _ := strings.Cut(string(at.handle("ReceiveMessage", ordersURL+`,"WaitTimeSeconds":5`)), `"ReceiptHandle":"`)
				handle, _, _ := strings.Cut(rest, `"`)
				at.handle("DeleteMessage", ordersURL+`,"ReceiptHandle":"`+handle+`"`)
			})
		}
	}
	calls := float64(b.N * benchCallers * benchCalls * 2)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(took[0].Microseconds())/calls, "local-us/call")
	b.ReportMetric(float64((took[1]-took[0]).Microseconds())/calls, "forwarding-us/call")
}

// cpuTime returns the CPU time of the process for benchCalls calls by each of benchCallers goroutines.
func cpuTime(b *testing.B, call func()) time.Duration {
	var before, after syscall.Rusage
	testcheck.Must(b, syscall.Getrusage(syscall.RUSAGE_SELF, &before))
	var all sync.WaitGroup
	for range benchCallers {
		all.Go(func() {
			for range benchCalls {
				call()
			}
		})
	}
	all.Wait()
	testcheck.Must(b, syscall.Getrusage(syscall.RUSAGE_SELF, &after))
	return time.Duration(after.Utime.Nano() + after.Stime.Nano() - before.Utime.Nano() - before.Stime.Nano())
}
