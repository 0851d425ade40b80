package topicd

import (
	"testing"
	"time"
)

// A non-blocking request is charged to the quota only if it passes.
func TestQuotaPass(t *testing.T) {
	var q quota
	now := time.Unix(1, 0)
	if !q.pass(now, 300, 100, 200) {
		t.Fatal("a request did not pass a full bucket")
	}
	if q.pass(now, 1, 100, 200) {
		t.Error("a request passed an overdrawn bucket")
	}
	if wait := q.take(now, 0, 100, 200); wait != time.Second {
		t.Errorf("the bucket of 100 bytes/s is overdrawn by %s, not by 100 bytes", wait)
	}
	if !q.pass(now.Add(time.Second), 1, 100, 200) {
		t.Error("a request did not pass when the bucket was even")
	}
}
