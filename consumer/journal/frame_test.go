package journal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"testing"

	"github.com/google/go-cmp/cmp"

	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
)

var testKey = Key{Incarnation: 0xfeedbeef01020304, Partition: 3}

func opsRecord(epoch int64, lsn uint64, ops ...lease.Op) *record {
	return &record{typ: typeOps, key: testKey, epoch: epoch, lsn: lsn, wall: 1_700_000_000_000, ops: ops}
}

func TestRecordRoundTrip(t *testing.T) {
	wall := int64(1_700_000_000_000)
	for name, r := range map[string]*record{
		"epoch": {typ: typeEpoch, key: testKey, epoch: 7, wall: wall, owner: "10.0.0.1:9324"},
		"every op": opsRecord(7, 12,
			lease.Op{Kind: lease.OpLease, Offset: 1000, Count: 10, Time: wall - 5, Deadline: wall + 30_000},
			lease.Op{Kind: lease.OpDelete, Offset: 5, Count: 990},
			lease.Op{Kind: lease.OpVisible, Offset: 1001, Deadline: wall + 43_200_000},
			lease.Op{Kind: lease.OpVisible, Offset: 1002},
			lease.Op{Kind: lease.OpMove, Offset: 1 << 50, Sequence: 9},
			lease.Op{Kind: lease.OpMove, Offset: 1<<50 + 1, Sequence: 10, Target: 1<<64 - 1},
			lease.Op{Kind: lease.OpMoved, Sequence: 9},
			lease.Op{Kind: lease.OpUnmoved, Offset: 1003, Deadline: wall + 1},
			lease.Op{Kind: lease.OpPurge, Offset: 2000},
			lease.Op{Kind: lease.OpAttempt, Offset: 1000, Count: 3, Time: wall - 5, Hash: lease.Hash{1, 15: 16}},
			lease.Op{Kind: lease.OpAttempt, Offset: 1007, Count: 1, Time: wall - 5},
			lease.Op{Kind: lease.OpDuplicate, Offset: 1010, Count: 2, Time: wall - 250_000},
			lease.Op{Kind: lease.OpDeadLetter, Offset: 1<<50 + 2, Sequence: 11, Target: 5},
			lease.Op{Kind: lease.OpReturn, Offset: 1<<50 - 7},
			lease.Op{Kind: lease.OpInherit, Offset: 3, Target: 4, Time: wall - 1000},
			lease.Op{Kind: lease.OpInherit, Offset: 1 << 60, Target: 5},
			lease.Op{Kind: lease.OpDelay, Offset: 900, Count: 3, Time: wall - 10, Deadline: wall + 890},
			lease.Op{Kind: lease.OpDelay, Offset: 903, Count: 1, Time: wall, Deadline: wall, Hash: lease.Hash{1, 15: 2}},
			lease.Op{Kind: lease.OpID, Offset: 1020, Time: wall - 3000, Hash: lease.Hash{7, 7: 9}},
			lease.Op{Kind: lease.OpAncestorDuplicate, Offset: 17, Target: 4, Count: 2, Time: wall - 2000},
		),
		"checkpoint": opsRecord(7, 13,
			lease.Op{Kind: lease.OpCursor, Offset: 40, Target: 1<<64 - 1},
			lease.Op{Kind: lease.OpCursor, Offset: 1000},
			lease.Op{Kind: lease.OpCursorEnd, Target: 5},
		),
		"snapshot chunk": {
			typ: typeSnapshot, key: testKey, epoch: 1, lsn: 2, wall: wall,
			snapshot: 1, chunk: 1, chunks: 3, chunkBytes: []byte("state"),
		},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := decode(r.encode())
			if err != nil {
				t.Fatal(err)
			}
			r.version = 8
			if diff := cmp.Diff(r, got, cmp.AllowUnexported(record{})); diff != "" {
				t.Errorf("decoded record differs (-want +got):\n%s", diff)
			}
		})
	}
}

// Records of the versions without IDs and without delayed messages are accepted, and are distinguished
// from newer ones.
func TestDecodeOldVersions(t *testing.T) {
	b := opsRecord(1, 1, lease.Op{Kind: lease.OpDelete, Offset: 5, Count: 1}).encode()
	b[2] = withoutIDs
	body := b[:len(b)-crcBytes]
	old := binary.BigEndian.AppendUint32(bytes.Clone(body), crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli)))
	r, err := decode(old)
	if err != nil {
		t.Fatal(err)
	}
	f := fold{key: testKey}
	if err := f.add(&ydb.Message{Offset: 0, Data: old}); err != nil || r.version != withoutIDs || !f.recovery.WithoutIDs || !f.recovery.WithoutDelays {
		t.Errorf("%v; version %d; without ids: %v", err, r.version, f.recovery.WithoutIDs)
	}
	if err := f.add(&ydb.Message{Offset: 1, Data: opsRecord(1, 2).encode()}); err != nil || !f.recovery.WithoutIDs || !f.recovery.WithoutDelays {
		t.Errorf("%v; a current record hides that an earlier one lacks IDs and delays: %+v", err, f.recovery)
	}
	if err := f.add(&ydb.Message{Offset: 2, Data: (&record{typ: typeSnapshot, key: testKey, epoch: 1, lsn: 3, snapshot: 3, chunks: 1, chunkBytes: []byte("s")}).encode()}); err != nil || f.recovery.WithoutIDs || f.recovery.WithoutDelays {
		t.Errorf("%v; behind a snapshot without ids: %v", err, f.recovery.WithoutIDs)
	}
}

func TestDecodeRejectsCorruptRecords(t *testing.T) {
	good := opsRecord(1, 1, lease.Op{Kind: lease.OpDelete, Offset: 5, Count: 1}).encode()
	for i := range good {
		bad := bytes.Clone(good)
		bad[i] ^= 0x10
		if _, err := decode(bad); !errors.Is(err, ErrCorrupt) {
			t.Errorf("byte %d flipped: error %v, want ErrCorrupt", i, err)
		}
		if _, err := decode(good[:i]); !errors.Is(err, ErrCorrupt) {
			t.Errorf("cut to %d bytes: error %v, want ErrCorrupt", i, err)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(opsRecord(1, 1, lease.Op{Kind: lease.OpDelete, Offset: 5, Count: 1}).encode())
	f.Add((&record{typ: typeEpoch, key: testKey, epoch: 1, owner: "a"}).encode())
	f.Add((&record{typ: typeSnapshot, key: testKey, epoch: 1, lsn: 1, snapshot: 1, chunks: 1, chunkBytes: []byte{1}}).encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := decode(b)
		if err != nil {
			if !errors.Is(err, ErrCorrupt) {
				t.Fatalf("error %v does not wrap ErrCorrupt", err)
			}
			return
		}
		again, err := decode(r.encode())
		if err != nil {
			t.Fatalf("an encoded record does not decode: %v", err)
		}
		if diff := cmp.Diff(r, again, cmp.AllowUnexported(record{})); diff != "" {
			t.Fatalf("records differ:\n%s", diff)
		}
	})
}

func TestFold(t *testing.T) {
	del := func(offset int64) lease.Op { return lease.Op{Kind: lease.OpDelete, Offset: offset, Count: 1} }
	epoch := func(e int64) *record { return &record{typ: typeEpoch, key: testKey, epoch: e} }
	chunk := func(e int64, lsn, id, k, m uint64, data string) *record {
		return &record{typ: typeSnapshot, key: testKey, epoch: e, lsn: lsn, snapshot: id, chunk: k, chunks: m, chunkBytes: []byte(data)}
	}
	for _, tt := range []struct {
		name     string
		records  []*record
		snapshot string
		ops      []int64 // offsets of the deletes that count
		offset   int64   // where the needed records begin
		corrupt  bool
	}{
		{name: "empty", records: []*record{epoch(1)}, offset: -1},
		{
			name:    "from the beginning",
			records: []*record{epoch(1), opsRecord(1, 1, del(1)), opsRecord(1, 2, del(2))},
			ops:     []int64{1, 2}, offset: 1,
		},
		{
			name: "an owner wrote behind its successor",
			records: []*record{
				epoch(1), opsRecord(1, 1, del(1)), epoch(2), opsRecord(1, 2, del(90)), opsRecord(2, 2, del(2)),
			},
			corrupt: true,
		},
		{
			name: "the server had forgotten the producer",
			records: []*record{
				epoch(7), opsRecord(7, 1, del(1)), epoch(1), epoch(8), opsRecord(8, 2, del(2)),
			},
			ops: []int64{1, 2}, offset: 1,
		},
		{
			name: "a snapshot replaces what is before it",
			records: []*record{
				epoch(1), opsRecord(1, 1, del(1)), chunk(1, 2, 2, 0, 2, "ab"), chunk(1, 3, 2, 1, 2, "cd"), opsRecord(1, 4, del(2)),
			},
			snapshot: "abcd", ops: []int64{2}, offset: 2,
		},
		{
			name: "half a snapshot does not count",
			records: []*record{
				epoch(1), opsRecord(1, 1, del(1)), chunk(1, 2, 2, 0, 2, "ab"), epoch(2), opsRecord(2, 3, del(2)),
			},
			ops: []int64{1, 2}, offset: 1,
		},
		{
			name:     "trimmed to a snapshot",
			records:  []*record{opsRecord(3, 8, del(1)), chunk(3, 9, 9, 0, 1, "s"), opsRecord(3, 10, del(2))},
			snapshot: "s", ops: []int64{2}, offset: 1,
		},
		{
			name:    "the beginning is missing",
			records: []*record{opsRecord(3, 8, del(1))}, corrupt: true,
		},
		{
			name:    "a record in the middle is missing",
			records: []*record{epoch(1), opsRecord(1, 1, del(1)), opsRecord(1, 3, del(3))}, corrupt: true,
		},
		{
			name:    "only the end of a snapshot is left",
			records: []*record{chunk(3, 9, 8, 1, 2, "s"), opsRecord(3, 10, del(2))}, corrupt: true,
		},
		{
			name:    "the records begin again",
			records: []*record{epoch(1), opsRecord(1, 1, del(1)), epoch(2), opsRecord(2, 1, del(2))}, corrupt: true,
		},
		{
			name:    "an owner wrote behind a successor whose epoch record is trimmed",
			records: []*record{chunk(3, 9, 9, 0, 1, "s"), opsRecord(2, 10, del(2))}, corrupt: true,
		},
		{
			name:    "a chunk is missing",
			records: []*record{epoch(1), chunk(1, 1, 1, 0, 3, "a"), chunk(1, 2, 1, 2, 3, "c")}, corrupt: true,
		},
		{
			name:    "a chunk belongs to another snapshot",
			records: []*record{epoch(1), opsRecord(1, 1, del(1)), chunk(1, 2, 2, 0, 2, "a"), chunk(1, 3, 1, 1, 2, "b")}, corrupt: true,
		},
		{
			name:    "another owner continues a snapshot",
			records: []*record{epoch(1), chunk(1, 1, 1, 0, 2, "a"), epoch(2), chunk(2, 2, 1, 1, 2, "b")}, corrupt: true,
		},
		{
			name:    "a record of another partition",
			records: []*record{{typ: typeOps, key: Key{Incarnation: testKey.Incarnation, Partition: 4}, epoch: 1, lsn: 1}}, corrupt: true,
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := fold{key: testKey, recovery: Recovery{SnapshotOffset: -1}}
			var err error
			for i, r := range tt.records {
				if err = f.add(&ydb.Message{Offset: int64(i), SeqNo: r.epoch<<epochShift + int64(i), Data: r.encode()}); err != nil {
					break
				}
			}
			if err == nil {
				err = f.finish()
			}
			if tt.corrupt {
				if !errors.Is(err, ErrCorrupt) {
					t.Fatalf("error %v, want ErrCorrupt", err)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			var ops []int64
			for _, op := range f.recovery.Ops {
				ops = append(ops, op.Offset)
			}
			if diff := cmp.Diff(tt.ops, ops); diff != "" {
				t.Errorf("ops (-want +got):\n%s", diff)
			}
			if got := string(f.recovery.Snapshot); got != tt.snapshot {
				t.Errorf("snapshot %q, want %q", got, tt.snapshot)
			}
			if f.recovery.SnapshotOffset != tt.offset {
				t.Errorf("needed from %d, want %d", f.recovery.SnapshotOffset, tt.offset)
			}
		})
	}
}
