package journal

import (
	"bytes"
	"slices"
	"testing"

	"sqsgate/consumer/lease"
	"sqsgate/internal/testing/testcheck"
)

// encodeAndDecode returns the records of one append.
func encodeAndDecode(t *testing.T, ops []lease.Op, snapshot []byte) (records []*record) {
	t.Helper()
	l := Log{epoch: 1}
	encoded, _ := l.encode(0, ops, snapshot)
	for _, data := range encoded {
		r, err := decode(data)
		testcheck.Must(t, err)
		records = append(records, r)
	}
	return records
}

func TestOpsAreDividedIntoRecords(t *testing.T) {
	testcheck.AroundBatchSize(t, opsPerRecord, func(t *testing.T, count int) {
		var ops []lease.Op
		for i := range int64(count) {
			ops = append(ops, lease.Op{Kind: lease.OpDelete, Offset: 2 * i, Count: 1})
		}
		records := encodeAndDecode(t, ops, nil)

		var got []lease.Op
		for _, r := range records {
			got = append(got, r.ops...)
		}
		if !slices.Equal(got, ops) {
			t.Errorf("the records have %d ops, want all %d in order", len(got), count)
		}
		if last, want := len(records[len(records)-1].ops), min(count, opsPerRecord); last != want {
			t.Errorf("the last record has %d ops, want %d", last, want)
		}
	})
}

func TestSnapshotIsDividedIntoChunks(t *testing.T) {
	testcheck.AroundBatchSize(t, maxChunk, func(t *testing.T, size int) {
		snapshot := bytes.Repeat([]byte("abc"), size)[:size]
		records := encodeAndDecode(t, nil, snapshot)

		var got []byte
		for i, r := range records {
			got = append(got, r.chunkBytes...)
			if r.chunk != uint64(i) || r.chunks != uint64(len(records)) {
				t.Errorf("got chunk %d of %d, want %d of %d", r.chunk, r.chunks, i, len(records))
			}
		}
		if !bytes.Equal(got, snapshot) {
			t.Errorf("the chunks have %d bytes, want all %d unchanged", len(got), size)
		}
	})
}
