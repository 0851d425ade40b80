package cluster_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/gateway"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// A long poll reports an outage, whether it began before or during it, with or without a message
// in the queue, at the queue's owner and at another gateway.
func TestLongPollReportsOutage(t *testing.T) {
	testsize.Slow(t)
	for name, tc := range map[string]struct{ message, early, forwarded bool }{
		"a message waits":               {message: true},
		"a message waits, forwarded":    {message: true, forwarded: true},
		"the queue is empty":            {},
		"the queue is empty, forwarded": {forwarded: true},
		"the poll waits already":        {early: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := teststack.NewFleet(t, teststack.FleetOptions{}, "a", "b")
				q := f.All[0].CreateQueue("q", nil)
				at, others := f.Owner("q")
				if tc.forwarded {
					at = others[0]
				}
				poll := object{"QueueUrl": q, "WaitTimeSeconds": 2}
				at.Call("ReceiveMessage", poll)
				if tc.message {
					at.Call("SendMessage", object{"QueueUrl": q, "MessageBody": "x"})
				}
				cut := func() {
					for _, m := range f.All {
						m.YDBLink.Cut()
					}
				}
				if tc.early {
					time.AfterFunc(time.Second, cut)
				} else {
					cut()
				}
				if code := at.ErrorCode("ReceiveMessage", poll); code != "ServiceUnavailable" {
					t.Errorf("a long poll during the outage failed with %s", code)
				}
				if err := at.Server.Unserved(); err == nil || !strings.Contains(err.Error(), "queue q: ReceiveMessage failed") {
					t.Errorf("unserved during the outage: %v", err)
				}
				for _, m := range f.All {
					m.YDBLink.Mend()
				}
				testcheck.Sleep(10 * time.Second)
				if err := at.Server.Unserved(); err != nil {
					t.Errorf("unserved after the outage: %v", err)
				}
				at.Call("ReceiveMessage", poll)
			})
		})
	}
}

// A queue whose sends fail is listed, counted and logged once, although its other requests succeed.
func TestUnservedQueueIsReported(t *testing.T) {
	for name, end := range map[string]func(s *teststack.Stack, q string, resume func()){
		"until it is deleted": func(s *teststack.Stack, q string, resume func()) {
			resume()
			testcheck.Sleep(10 * time.Second) // The catalog's log was blocked too.
			if s.Catalog.Writable() != nil || s.Server.Unserved() == nil {
				s.T.Fatalf("before the deletion: catalog %v, unserved %v", s.Catalog.Writable(), s.Server.Unserved())
			}
			s.Call("DeleteQueue", object{"QueueUrl": q})
		},
		"until requests cease": func(*teststack.Stack, string, func()) { testcheck.Sleep(2 * time.Minute) },
		"until sends work again": func(s *teststack.Stack, q string, resume func()) {
			resume()
			testcheck.Sleep(10 * time.Second)
			s.Call("SendMessageBatch", object{"QueueUrl": q, "Entries": []object{{"Id": "a", "MessageBody": "x"}}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log, reg := new(testcheck.Log), prometheus.NewRegistry()
				s := teststack.New(t, teststack.Options{Log: log, Gateway: func(o *gateway.Options) { o.Registerer = reg }})
				wantGauge := func(want float64) {
					t.Helper()
					families, err := reg.Gather()
					testcheck.Must(t, err)
					got := -1.0
					for _, f := range families {
						if f.GetName() == "sqsgate_gateway_queues_unserved" {
							got = f.GetMetric()[0].GetGauge().GetValue()
						}
					}
					if got != want {
						t.Errorf("the gauge is %v, want %v", got, want)
					}
				}
				q := s.CreateQueue("q", nil)
				s.Call("ReceiveMessage", object{"QueueUrl": q})
				resume := s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
					if p.Method == "StreamWrite" {
						return topicd.Fault{Status: Ydb.StatusIds_UNAVAILABLE}
					}
					return topicd.Fault{}
				})
				for range 3 {
					s.ErrorCode("SendMessage", object{"QueueUrl": q, "MessageBody": "x"})
					s.Call("ReceiveMessage", object{"QueueUrl": q})
				}
				if err := s.Server.Unserved(); err == nil || !strings.Contains(err.Error(), "queue q: SendMessage failed") || !strings.Contains(err.Error(), "injected fault") {
					t.Errorf("unserved: %v", err)
				}
				wantGauge(1)
				if lines := log.Lines("queue is unavailable", "queue=q", "injected fault"); len(lines) != 1 {
					t.Errorf("logged %q, want one line", lines)
				}
				end(s, q, resume)
				wantGauge(0)
			})
		})
	}
}
