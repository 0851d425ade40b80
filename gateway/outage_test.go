package gateway_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/gateway"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testsize"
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
				f := newVirtualFleet(t, "a", "b")
				q := f.all[0].create("q", nil)
				at, others := f.home("q")
				if tc.forwarded {
					at = others[0]
				}
				poll := object{"QueueUrl": q, "WaitTimeSeconds": 2}
				at.call("ReceiveMessage", poll)
				if tc.message {
					at.call("SendMessage", object{"QueueUrl": q, "MessageBody": "x"})
				}
				cut := func() {
					for _, m := range f.all {
						m.topics.cut()
					}
				}
				if tc.early {
					time.AfterFunc(time.Second, cut)
				} else {
					cut()
				}
				if code := at.rejected("ReceiveMessage", poll); code != "ServiceUnavailable" {
					t.Errorf("a long poll during the outage failed with %s", code)
				}
				if err := at.server.Unserved(); err == nil || !strings.Contains(err.Error(), "queue q: ReceiveMessage failed") {
					t.Errorf("unserved during the outage: %v", err)
				}
				for _, m := range f.all {
					m.topics.mend()
				}
				testcheck.Sleep(10 * time.Second)
				if err := at.server.Unserved(); err != nil {
					t.Errorf("unserved after the outage: %v", err)
				}
				at.call("ReceiveMessage", poll)
			})
		})
	}
}

// A queue whose sends fail is listed, counted and logged once, although its other requests succeed.
func TestUnservedQueueIsReported(t *testing.T) {
	for name, end := range map[string]func(s *stack, q string, resume func()){
		"until it is deleted": func(s *stack, q string, resume func()) {
			resume()
			testcheck.Sleep(10 * time.Second) // The catalog's log was blocked too.
			if s.catalog.Writable() != nil || s.server.Unserved() == nil {
				s.t.Fatalf("before the deletion: catalog %v, unserved %v", s.catalog.Writable(), s.server.Unserved())
			}
			s.call("DeleteQueue", object{"QueueUrl": q})
		},
		"until requests cease": func(*stack, string, func()) { testcheck.Sleep(2 * time.Minute) },
		"until sends work again": func(s *stack, q string, resume func()) {
			resume()
			testcheck.Sleep(10 * time.Second)
			s.call("SendMessageBatch", object{"QueueUrl": q, "Entries": []object{{"Id": "a", "MessageBody": "x"}}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log, reg := new(testcheck.Log), prometheus.NewRegistry()
				s := parts{log: log, gateway: func(o *gateway.Options) { o.Registerer = reg }}.assemble(t)
				s.url, s.client = "http://127.0.0.1:9324", &http.Client{Transport: direct{s.handler}}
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
				q := s.create("q", nil)
				s.call("ReceiveMessage", object{"QueueUrl": q})
				resume := s.control.Intercept(func(p topicd.Passing) topicd.Fault {
					if p.Method == "StreamWrite" {
						return topicd.Fault{Status: Ydb.StatusIds_UNAVAILABLE}
					}
					return topicd.Fault{}
				})
				for range 3 {
					s.rejected("SendMessage", object{"QueueUrl": q, "MessageBody": "x"})
					s.call("ReceiveMessage", object{"QueueUrl": q})
				}
				if err := s.server.Unserved(); err == nil || !strings.Contains(err.Error(), "queue q: SendMessage failed") || !strings.Contains(err.Error(), "injected fault") {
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

// A move that is forwarded, and whose response is lost, is reported as in doubt and not repeated.
func TestLostMoveIsInDoubt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLostResponse(t)
		target := l.home.create("target", nil)
		for range 3 {
			l.home.call("SendMessage", object{"QueueUrl": l.queue, "MessageBody": "x"})
		}
		synctest.Wait() // A move takes only messages that are loaded.
		l.lose(func() {
			if moved, err := l.other.server.MoveMessages(t.Context(), "q", "target", 2); err == nil {
				t.Errorf("moved %d without an error", moved)
			}
		}, func() {})
		left, err := l.other.server.VisibleMessages(t.Context(), "q")
		if arrived := l.home.count(target, "ApproximateNumberOfMessages"); err != nil || left != 1 || arrived != 2 {
			t.Errorf("%d messages are left and %d have arrived, want 1 and 2; %v", left, arrived, err)
		}
	})
}
