package journal_test

import (
	"bytes"
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"

	"sqsgate/consumer/journal"
	"sqsgate/consumer/lease"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/topicd"
)

// Keys that share a scan get the same replay as if they read on their own. That includes keys that
// join late, are opened twice, or never join.
func TestScan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn := testserver.Start(t, topicd.Options{}).Conn
		const path, keys = "/local/sqsgate/journal", 6
		topics := journal.Topics{Topics: conn.Topics(), Scheme: conn.Scheme()}
		_, err := topics.Ensure(t.Context(), path, 1, nil)
		testcheck.Must(t, err)
		key := func(p int64) journal.Key { return journal.Key{Incarnation: 1, Partition: p} }
		open := func(p int64, scan *journal.Scan) (*journal.Log, journal.Recovery, chan journal.Ack) {
			acks := make(chan journal.Ack, 1)
			log, replay, err := journal.Open(t.Context(), journal.Options{
				Topics: conn.Topics(), Path: path, Key: key(p), Scan: scan, Acked: func(a journal.Ack) { acks <- a },
			})
			testcheck.Must(t, err)
			return log, replay, acks
		}
		want := make(map[int64][]lease.Op)
		snapshots := make(map[int64][]byte)
		write := func(p int64, log *journal.Log, acks chan journal.Ack, ops int, snapshot bool) {
			var list []lease.Op
			for range ops {
				list = append(list, lease.Op{Kind: lease.OpDelete, Offset: int64(len(want[p])+len(list)) * 2, Count: 1})
			}
			want[p] = append(want[p], list...)
			var taken []byte
			if snapshot {
				taken = bytes.Repeat([]byte{byte(p + 1)}, 700_000) // more than one record
				want[p], snapshots[p] = nil, taken
			}
			testcheck.Must(t, log.Append(0, list, taken))
			testcheck.Must(t, (<-acks).Err)
		}
		for round := range 3 {
			for p := range int64(keys) {
				log, _, acks := open(p, nil)
				write(p, log, acks, 3+int(p), p%2 == int64(round)%2)
				log.Close()
			}
		}

		scan := journal.NewScan(conn.Topics(), path, 0)
		check := func(how string, p int64, scan *journal.Scan) {
			t.Helper()
			log, replay, acks := open(p, scan)
			if diff := cmp.Diff(want[p], replay.Ops); diff != "" || !bytes.Equal(replay.Snapshot, snapshots[p]) {
				t.Errorf("%s, partition %d: snapshot of %d bytes, ops (-want +got):\n%s", how, p, len(replay.Snapshot), diff)
			}
			write(p, log, acks, 1, false)
			log.Close()
		}
		for p := range int64(keys - 2) {
			scan.Join(key(p))
		}
		check("first", 0, scan)
		scan.Join(key(4))
		check("joined later", 4, scan)
		check("second", 1, scan)
		check("did not join", 5, scan)
		scan.Leave(key(2)) // it has failed
		scan.Leave(key(0))
		scan.Join(key(0))
		check("again", 0, scan)
		check("third", 3, scan)
		check("left", 2, scan)
		for p := range int64(keys) {
			scan.Leave(key(p))
			check(fmt.Sprint("alone ", p), p, nil)
			scan.Join(key(p))
			check("after all have left", p, scan)
			scan.Leave(key(p))
		}
	})
}
