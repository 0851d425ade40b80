package topicd

import (
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
)

func TestLatency(t *testing.T) {
	const latency = 20 * time.Millisecond
	virtual(t, Options{Latency: latency}, func(t *testing.T, ts *testServer) {
		takes := func(what string, roundTrips time.Duration, f func()) {
			t.Helper()
			began := time.Now()
			f()
			if took := time.Since(began); took != roundTrips*latency {
				t.Errorf("%s took %v, want %v", what, took, roundTrips*latency)
			}
		}
		takes("a unary call", 1, func() { ts.createTopic(t, "t", 1) })
		var w *writer
		takes("opening a session", 1, func() { w = ts.mustWriter(t, "t", "p", 0) })
		takes("500 writes in flight", 1, func() {
			for i := range int64(500) {
				w.request(1, message(i+1, "body"))
			}
			for i := range int64(500) {
				if got := w.acks()[0].GetSeqNo(); got != i+1 {
					t.Fatalf("acknowledgement %d has sequence number %d", i+1, got)
				}
			}
		})
		takes("a rejected write", 1, func() {
			w.request(1)
			w.wantEnd(Ydb.StatusIds_BAD_REQUEST, "")
		})
	})
}

func TestLatencyOverGRPC(t *testing.T) {
	const latency = 20 * time.Millisecond
	ts := start(t, Options{Latency: latency})
	began := time.Now()
	ts.createTopic(t, "t", 1)
	ts.mustWriter(t, "t", "p", 0).write(1, "body")
	if took := time.Since(began); took < 3*latency {
		t.Errorf("three round trips took %v, want at least %v", took, 3*latency)
	}
}
