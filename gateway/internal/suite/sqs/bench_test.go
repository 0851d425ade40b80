package sqs_test

import (
	"strings"
	"testing"
	"time"

	"sqsgate/internal/testing/teststack"
)

const ordersURL = `"QueueUrl":"http://127.0.0.1:9324/000000000000/orders"`

// BenchmarkSendMessage is one 1 KiB send after another through the whole process
// without TCP, the topic server's file system in memory.
func BenchmarkSendMessage(b *testing.B) {
	s := teststack.Serve(b, teststack.Options{})
	s.CreateQueue("orders", nil)
	send := ordersURL + `,"MessageBody":"` + strings.Repeat("x", 1024) + `"`
	b.ReportAllocs()
	for b.Loop() {
		s.CallRaw("SendMessage", send)
	}
}

// BenchmarkGetQueueURL measures the HTTP front end alone.
func BenchmarkGetQueueURL(b *testing.B) {
	s := teststack.Serve(b, teststack.Options{})
	s.CreateQueue("orders", nil)
	b.ReportAllocs()
	for b.Loop() {
		s.CallRaw("GetQueueUrl", `"QueueName":"orders"`)
	}
}

// BenchmarkForward has 64 callers receive and delete 1 KiB messages, alternately at the queue owner
// and at another gateway that reaches it over TCP. The difference in CPU time is the cost of
// forwarding for both gateways. They share a process, so it excludes switches between processes.
func BenchmarkForward(b *testing.B) {
	f := teststack.NewFleet(b, teststack.FleetOptions{TCP: true}, "a", "b")
	f.All[0].CreateQueue("orders", nil)
	home, others := f.Owner("orders")
	send := ordersURL + `,"MessageBody":"` + strings.Repeat("x", 1024) + `"`
	var took [2]time.Duration
	for b.Loop() {
		for i, at := range []*teststack.FleetMember{home, others[0]} {
			teststack.CPUTime(b, func() { home.CallRaw("SendMessage", send) })
			took[i] += teststack.CPUTime(b, func() {
				_, rest, _ := strings.Cut(string(at.CallRaw("ReceiveMessage", ordersURL+`,"WaitTimeSeconds":5`)), `"ReceiptHandle":"`)
				handle, _, _ := strings.Cut(rest, `"`)
				at.CallRaw("DeleteMessage", ordersURL+`,"ReceiptHandle":"`+handle+`"`)
			})
		}
	}
	calls := float64(b.N * teststack.MeasuredCalls * 2)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(took[0].Microseconds())/calls, "local-us/call")
	b.ReportMetric(float64((took[1]-took[0]).Microseconds())/calls, "forwarding-us/call")
}
