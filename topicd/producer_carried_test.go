package topicd

import (
	"slices"
	"testing"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

func TestProducerKeepsNumberOfDroppedTopic(t *testing.T) {
	eachProfile(t, func(t *testing.T, ts *testServer, control *Control, profile Profile) {
		write := func(producer string, partition, seqNo int64) (stored bool) {
			w := ts.mustWriter(t, "t", producer, partition)
			w.request(1, message(seqNo, "x"))
			return w.acks()[0].GetWritten() != nil
		}
		ts.createSplittable(t)
		write("crosses", 0, 6)
		write("stays", 0, 6)
		ts.splitAndDescribe(t, control, 0)
		write("crosses", 1, 9)
		wantStatus(t, success)(ts.client.DropTopic(t.Context(), &Ydb_Topic.DropTopicRequest{Path: "t"}))

		ts.createSplittable(t)
		got := []bool{write("stays", 0, 1), write("crosses", 0, 6), write("crosses", 0, 7)}
		if want := []bool{true, profile == "", true}; !slices.Equal(got, want) {
			t.Errorf("the writes to the new topic are stored: %v, want %v", got, want)
		}
	})
}
