package topicd

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

// A fault is reported when it affects a call, not when it is injected.
func TestHits(t *testing.T) {
	control := NewControl()
	virtual(t, Options{Control: control}, func(t *testing.T, ts *testServer) {
		hits := make(chan Hit, 10)
		control.OnHit(func(h Hit) { hits <- h })
		want := func(want ...Hit) {
			t.Helper()
			synctest.Wait()
			var got []Hit
			for len(hits) > 0 {
				got = append(got, <-hits)
			}
			if !slices.Equal(got, want) {
				t.Errorf("hits %v, want %v", got, want)
			}
		}
		ts.createTopic(t, "t", 1)
		control.Fail("DropTopic", 1, Ydb.StatusIds_UNAVAILABLE)
		defer control.HoldAcks("/local/misspelled")()
		defer control.Stall("StreamWrite", "misspelled", 1)()
		w := ts.mustWriter(t, "t", "p", 0)
		w.write(1, "a")
		want()

		wantStatus(t, Ydb.StatusIds_UNAVAILABLE)(ts.client.DropTopic(t.Context(), &Ydb_Topic.DropTopicRequest{Path: "t"}))
		want(Hit{"Fail", "DropTopic", ""})
		defer control.HoldAcks("/local/t")()
		w.request(1, message(2, "b"))
		want(Hit{"HoldAcks", "StreamWrite", "/local/t"})
	})
}
