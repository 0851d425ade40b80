package topicd

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd/store"
)

// fillPartitions creates the topic "t" with the consumer "c", and writes a message to each partition.
func (ts *testServer) fillPartitions(t *testing.T, partitions int, body string) {
	t.Helper()
	ts.createTopic(t, "t", int64(partitions), "c")
	for id := range int64(partitions) {
		ts.mustWriter(t, "t", "", id).write(1, body)
	}
}

func (ts *testServer) wantAllRemoved(t *testing.T) {
	t.Helper()
	for _, p := range ts.describe(t, "t").GetPartitions() {
		if offsets := p.GetPartitionStats().GetPartitionOffsets(); offsets.GetStart() != 1 {
			t.Fatalf("partition %d has the offsets %v, want it to start at 1", p.GetPartitionId(), offsets)
		}
	}
}

func TestOneRetentionPassCoversAllPartitions(t *testing.T) {
	testcheck.AroundBatchSize(t, retentionBatch, func(t *testing.T, count int) {
		virtual(t, Options{EmptyPartitions: true, BlobBytes: 1}, func(t *testing.T, ts *testServer) {
			ts.fillPartitions(t, count, "x")
			testcheck.Elapse(2500 * time.Millisecond)
			shorten := &Ydb_Topic.AlterTopicRequest{Path: "t", SetRetentionPeriod: durationpb.New(time.Second)}
			wantStatus(t, Ydb.StatusIds_SUCCESS)(ts.client.AlterTopic(t.Context(), shorten))

			ts.removeOld()
			ts.wantAllRemoved(t)
		})
	})
}

func TestOneEvictionCoversAllPartitions(t *testing.T) {
	testcheck.AroundBatchSize(t, retentionBatch, func(t *testing.T, count int) {
		virtual(t, Options{EmptyPartitions: true, BlobBytes: 1}, func(t *testing.T, ts *testServer) {
			ts.fillPartitions(t, count, zeros(minEvictBytes/count+1))
			for id := range int64(count) {
				ts.commitOffsetOf(t, id, 1)
			}

			testcheck.Must(t, ts.evict(2*minEvictBytes))
			ts.wantAllRemoved(t)
		})
	})
}

func TestSweepDeletesExactlyTheExpiredIDs(t *testing.T) {
	testcheck.AroundBatchSize(t, sweepBatch, func(t *testing.T, count int) {
		virtual(t, Options{}, func(t *testing.T, ts *testServer) {
			ts.createTopic(t, "t", 1)
			w := ts.mustWriter(t, "t", "p", 0)
			var expiring []*Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData
			for i := range int64(count) {
				expiring = append(expiring, withID(i+1, fmt.Sprint(i)))
			}
			w.request(1, expiring...)
			w.acks()

			testcheck.Elapse(4 * time.Minute)
			w.writeID(int64(count)+1, "recent")
			testcheck.Elapse(3 * time.Minute)

			var left []store.DedupID
			testcheck.Must(t, ts.store.DedupIDs(ts.tree.topics()[0].id, 0, func(id store.DedupID, _ int64) { left = append(left, id) }))
			if !slices.Equal(left, []store.DedupID{dedupID([]byte("recent"))}) {
				t.Errorf("%d IDs are stored, want only the recent one", len(left))
			}
		})
	})
}

// The store and the read session allocate messages and their metadata in slabs. Message n has n items, so the counts
// pass the size of every slab.
func TestEachMessageKeepsItsOwnMetadata(t *testing.T) {
	const count = 5 * slabItems
	fs := vfs.NewMem()
	ts := start(t, Options{FS: fs})
	ts.createTopic(t, "t", 1, "c")
	w := ts.mustWriter(t, "t", "p", 0)
	var written []*Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData
	for n := range int64(count) {
		m := message(n+1, "x")
		for i := range n {
			m.MetadataItems = append(m.MetadataItems, &Ydb_Topic.MetadataItem{Key: fmt.Sprint(i), Value: fmt.Append(nil, n)})
		}
		written = append(written, m)
	}
	w.request(1, written...)
	w.acks()
	ts.stop()

	r := start(t, Options{FS: fs}).mustReader(t, "t", "c", 0) // The restart empties the cache.
	r.accept(0)
	r.credit(8 << 20)
	equal := func(a, b *Ydb_Topic.MetadataItem) bool { return proto.Equal(a, b) }
	for n, m := range r.take(count) {
		if want := written[n].GetMetadataItems(); !slices.EqualFunc(m.GetMetadataItems(), want, equal) {
			t.Fatalf("message %d has the metadata %v, want %v", n, m.GetMetadataItems(), want)
		}
	}
}
