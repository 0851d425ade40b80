package sqs_test

import (
	"strings"
	"testing"
	"time"

	"sqsgate/gateway/internal/teststack"
)

// BenchmarkSendMessage is one 1 KiB send after another through the whole process
// without TCP, the topic server's file system in memory.
func BenchmarkSendMessage(b *testing.B) {
	s := teststack.NewStack(b, nil)
	s.Create("orders", nil)
	send := teststack.OrdersURL + `,"MessageBody":"` + strings.Repeat("x", teststack.BenchBody) + `"`
	b.ReportAllocs()
	for b.Loop() {
		s.Handle("SendMessage", send)
	}
}

// BenchmarkGetQueueURL measures the HTTP front end alone.
func BenchmarkGetQueueURL(b *testing.B) {
	s := teststack.NewStack(b, nil)
	s.Create("orders", nil)
	b.ReportAllocs()
	for b.Loop() {
		s.Handle("GetQueueUrl", `"QueueName":"orders"`)
	}
}

// BenchmarkForward has 64 callers receive and delete 1 KiB messages, alternately at the queue owner
// and at another gateway that reaches it over TCP. The difference in CPU time is the cost of
// forwarding for both gateways. They share a process, so it excludes switches between processes.
func BenchmarkForward(b *testing.B) {
	f := teststack.NewFleet(b, "a", "b")
	f.All[0].Create("orders", nil)
	home, others := f.Home("orders")
	send := teststack.OrdersURL + `,"MessageBody":"` + strings.Repeat("x", teststack.BenchBody) + `"`
	var took [2]time.Duration
	for b.Loop() {
		for i, at := range []*teststack.FleetMember{home, others[0]} {
			teststack.CPUTime(b, func() { home.Handle("SendMessage", send) })
			took[i] += teststack.CPUTime(b, func() {
				_, rest, _ := strings.Cut(string(at.Handle("ReceiveMessage", teststack.OrdersURL+`,"WaitTimeSeconds":5`)), `"ReceiptHandle":"`)
				handle, _, _ := strings.Cut(rest, `"`)
				at.Handle("DeleteMessage", teststack.OrdersURL+`,"ReceiptHandle":"`+handle+`"`)
			})
		}
	}
	calls := float64(b.N * teststack.BenchCallers * teststack.BenchCalls * 2)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(took[0].Microseconds())/calls, "local-us/call")
	b.ReportMetric(float64((took[1]-took[0]).Microseconds())/calls, "forwarding-us/call")
}
