package journal

import (
	"errors"
	"slices"
	"testing"

	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
)

// gappedLog is a journal whose server has rejected some records. Its state is the list of the offsets
// that were deleted, and a snapshot is that list.
type gappedLog struct {
	messages []ydb.Message
	state    []byte // after the records that follow no gap
	trimmed  int64  // the highest offset that an owner has allowed to trim to
}

func (l *gappedLog) store(r *record, n int64) {
	r.key = testKey
	l.messages = append(l.messages, ydb.Message{Offset: int64(len(l.messages)), SeqNo: r.epoch<<epochShift + n, Data: r.encode()})
}

// open fences the journal, and replays it from every offset that it may be trimmed to.
func (l *gappedLog) open(t *testing.T, epoch int64) (lsn uint64) {
	t.Helper()
	l.store(&record{typ: typeEpoch, epoch: epoch}, 0)
	needed := int64(0)
	for from := range l.trimmed + 1 {
		f := fold{key: testKey, recovery: Recovery{SnapshotOffset: -1}}
		var err error
		for i := from; i < int64(len(l.messages)) && err == nil; i++ {
			err = f.add(&l.messages[i])
		}
		state := slices.Clone(f.recovery.Snapshot)
		for _, op := range f.recovery.Ops {
			state = append(state, byte(op.Offset))
		}
		if err = errors.Join(err, f.finish()); err != nil || !slices.Equal(state, l.state) || from > 0 && f.lsn != lsn {
			t.Fatalf("epoch %d replays %v up to record %d from offset %d, %v; want %v up to record %d", epoch, state, f.lsn, from, err, l.state, lsn)
		}
		lsn = f.lsn
		if f.recovery.SnapshotOffset < 0 {
			f.recovery.SnapshotOffset = int64(len(l.messages) - 1)
		}
		needed = max(needed, f.recovery.SnapshotOffset)
	}
	l.trimmed = max(l.trimmed, needed)
	return lsn
}

// serve appends a delete, a snapshot of two chunks and a delete. The server stores the records whose
// bits are set in stored.
func (l *gappedLog) serve(epoch int64, lsn uint64, stored, first byte) {
	del := func(offset byte) []lease.Op {
		return []lease.Op{{Kind: lease.OpDelete, Offset: int64(offset), Count: 1}}
	}
	snapshot := append(slices.Clone(l.state), first)
	gap := false
	for i, r := range []*record{
		{typ: typeOps, ops: del(first)},
		{typ: typeSnapshot, snapshot: lsn + 2, chunks: 2, chunkBytes: snapshot[:1]},
		{typ: typeSnapshot, snapshot: lsn + 2, chunks: 2, chunk: 1, chunkBytes: snapshot[1:]},
		{typ: typeOps, ops: del(first + 1)},
	} {
		if stored&(1<<i) == 0 {
			gap = true
			continue
		}
		r.epoch, r.lsn = epoch, lsn+uint64(i)+1
		l.store(r, int64(i)+1)
		switch {
		case gap:
		case r.typ == typeOps:
			l.state = append(l.state, byte(r.ops[0].Offset))
		case r.chunk == 1:
			l.trimmed = int64(len(l.messages) - 2)
		}
	}
}

// Whichever records the server rejects, and wherever the journal is trimmed, a replay has exactly the
// records that follow no gap in their epoch.
func TestReplayIgnoresRecordsAfterAGap(t *testing.T) {
	for _, test := range []struct {
		epochs []int64
		last   byte // what is stored of the third epoch
	}{
		{[]int64{1, 2, 3}, 0b0111},
		{[]int64{1, 2, 3}, 0b1110},
		{[]int64{1, 1, 2}, 0b0111}, // an epoch repeats when the server has forgotten the producer
	} {
		for stored := range 1 << 8 {
			var l gappedLog
			for i, bits := range []byte{byte(stored) & 15, byte(stored) >> 4, test.last} {
				l.serve(test.epochs[i], l.open(t, test.epochs[i]), bits, byte(2*i))
			}
			l.open(t, 4)
		}
	}
}
