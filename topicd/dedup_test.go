package topicd

import (
	"encoding/binary"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/topicd/store"
)

// writeID writes a message with a deduplication ID, and returns false if it was skipped.
func (w *writer) writeID(seqNo int64, id string) bool {
	w.tb.Helper()
	w.request(1, withID(seqNo, id))
	return w.acks()[0].GetWritten() != nil
}

func withID(seqNo int64, id string) *Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData {
	m := message(seqNo, "data")
	m.MetadataItems = []*Ydb_Topic.MetadataItem{{Key: "other", Value: []byte("x")}, {Key: dedupKey, Value: []byte(id)}}
	return m
}

// An ID is written once in five minutes per partition, regardless of the producer.
func TestDeduplicationByID(t *testing.T) {
	fs := vfs.NewCrashableMem()
	virtual(t, Options{FS: fs}, func(t *testing.T, ts *testServer) {
		ts.createTopic(t, "t", 2)
		w := ts.mustWriter(t, "t", "p", 0)
		other := ts.mustWriter(t, "t", "q", 0)
		none := ts.mustWriter(t, "t", "", 0)
		if !w.writeID(1, "a") || w.writeID(2, "a") || other.writeID(1, "a") {
			t.Error("the id is not written exactly once")
		}
		// write_session_actor.cpp ProcessWriteResponse expects no duplicate without a producer ID.
		none.request(1, withID(1, "a"))
		none.wantEnd(Ydb.StatusIds_UNAVAILABLE, "Internal error")
		if !ts.mustWriter(t, "t", "p2", 1).writeID(1, "a") {
			t.Error("another partition refused the id")
		}
		// partition_write.cpp ExecRequest: a duplicate registers no sequence number.
		if got := ts.mustWriter(t, "t", "p", 0).init.GetLastSeqNo(); got != 1 {
			t.Errorf("last seqno %d, want the one written", got)
		}
		testcheck.Sleep(4*time.Minute + 59*time.Second)
		if other.writeID(2, "a") {
			t.Error("written again within five minutes")
		}
		testcheck.Sleep(time.Second)
		if !other.writeID(3, "a") || other.writeID(4, "a") {
			t.Error("after five minutes the id is not written exactly once")
		}
	})
	// The bubble's clock is in the past, so the store is checked directly: only the unexpired ID is left.
	s, err := store.Open(store.Options{Dir: "topicd", FS: fs.CrashClone(vfs.CrashCloneCfg{})})
	if err != nil {
		t.Fatal(err)
	}
	n := 0
	if err := s.DedupIDs(2, 0, func(store.DedupID, int64) { n++ }); err != nil || n != 1 {
		t.Errorf("%d ids in the store, %v", n, err)
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}

// IDs survive a crash, and the children of a split partition inherit them.
func TestDeduplicationSurvives(t *testing.T) {
	fs := vfs.NewCrashableMem()
	ts := start(t, Options{FS: fs})
	ts.createAuto(t, "t", scaleUp, 1, 0)
	ts.mustWriter(t, "t", "p", 0).writeID(1, "a")
	crashed := fs.CrashClone(vfs.CrashCloneCfg{})
	ts.stop()
	ts, control := startControlled(t, Options{FS: crashed})
	if ts.mustWriter(t, "t", "q", 0).writeID(1, "a") {
		t.Error("written again after a crash")
	}
	if err := control.Split("t", 0); err != nil {
		t.Fatal(err)
	}
	for child := range int64(2) {
		if ts.mustWriter(t, "t", fmt.Sprint("r", child), child+1).writeID(1, "a") {
			t.Errorf("written again to child %d", child+1)
		}
	}
}

// Two messages of one request are in the same batch, where the store cannot see the first yet.
func TestDuplicateWithinARequest(t *testing.T) {
	ts := start(t, Options{})
	ts.createTopic(t, "t", 1)
	w := ts.mustWriter(t, "t", "p", 0)
	w.request(1, withID(1, "a"), withID(2, "a"), withID(3, "b"))
	var written []bool
	for _, ack := range w.acks() {
		written = append(written, ack.GetWritten() != nil)
	}
	if want := []bool{true, false, true}; !slices.Equal(written, want) {
		t.Errorf("written: %v, want %v", written, want)
	}
}

// Expired IDs leave the store, but not one that was written again after the scan had found it.
func TestExpiredIDsAreDeleted(t *testing.T) {
	virtual(t, Options{}, func(t *testing.T, ts *testServer) {
		ts.createTopic(t, "t", 1)
		w := ts.mustWriter(t, "t", "p", 0)
		for i := range int64(200) {
			w.writeID(i+1, fmt.Sprint(i))
		}
		horizon := time.Now().UnixMilli()
		testcheck.Sleep(6 * time.Minute)
		w.writeID(201, "0")
		p := ts.tree.topics()[0].partition(0)
		if err := p.deleteIDs([]store.DedupID{dedupID([]byte("0"))}, horizon); err != nil {
			t.Fatal(err)
		}
		n := 0
		if err := ts.store.DedupIDs(p.topic.id, 0, func(store.DedupID, int64) { n++ }); err != nil || n != 1 {
			t.Errorf("%d IDs are stored, want 1; error %v", n, err)
		}
		if w.writeID(202, "0") {
			t.Error("the ID that was written again is forgotten")
		}
	})
}

func TestDedupFilterIsBounded(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	var f dedupFilter
	id := func(i int) store.DedupID { return dedupID(binary.BigEndian.AppendUint64(nil, uint64(i))) }
	const total = 2 * maxDedupIDs
	for i := range total {
		f.trim(1)
		f.add(id(i), 1)
	}
	words := 0
	for _, g := range f.generations {
		words += len(g.words)
	}
	if f.count < maxDedupIDs || f.count+f.dropped != total || words*8 > 5*maxDedupIDs {
		t.Errorf("%d IDs are kept in %d bytes, and %d were dropped", f.count, words*8, f.dropped)
	}
	falsePositives := 0
	for i := range maxDedupIDs {
		if !f.mayHave(id(total - 1 - i)) {
			t.Fatalf("ID %d is forgotten", total-1-i)
		}
		if f.mayHave(id(total + i)) {
			falsePositives++
		}
	}
	if falsePositives > maxDedupIDs/100 {
		t.Errorf("%d of %d new IDs need a read of the store", falsePositives, maxDedupIDs)
	}
	f.trim(1 + dedupWindow.Milliseconds())
	if f.count != 0 || len(f.generations) != 0 {
		t.Errorf("%d IDs are left after the window", f.count)
	}
}
