package journal_test

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/consumer/journal"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// Retention removes an acknowledged record between two reads of a scan. The gap looks like that of a
// rejected write, but ignoring the records after it would lose acknowledged changes.
func TestRecordRemovedDuringAScanIsCorruption(t *testing.T) {
	t.Run("within a session", func(t *testing.T) { removeDuringScan(t, topicd.Fault{Drop: true}) })
	t.Run("between sessions", func(t *testing.T) { removeDuringScan(t, topicd.Fault{Status: Ydb.StatusIds_UNAVAILABLE}) })
}

// removeDuringScan uses the fault to keep the record from a read session that is already open.
func removeDuringScan(t *testing.T, fault topicd.Fault) {
	synctest.Test(t, func(t *testing.T) {
		const path = "/local/sqsgate/journal"
		server := testserver.Start(t, topicd.Options{})
		conn := server.Conn
		_, err := (&journal.Topics{Topics: conn.Topics(), Scheme: conn.Scheme()}).Ensure(t.Context(), path, 1, nil)
		testcheck.Must(t, err)
		open := func(key journal.Key, scan *journal.Scan) (*journal.Log, error) {
			log, _, err := journal.Open(t.Context(), journal.Options{
				Topics: conn.Topics(), Path: path, Key: key, Scan: scan, Acked: func(journal.Ack) {},
			})
			if err == nil {
				t.Cleanup(log.Close)
			}
			return log, err
		}
		key, other := journal.Key{Incarnation: 1}, journal.Key{Incarnation: 1, Partition: 1}
		log, err := open(key, nil)
		testcheck.Must(t, err)
		appendOne := func() {
			testcheck.Must(t, log.Append(0, nil, nil))
			synctest.Wait()
		}
		appendOne()
		scan := journal.NewScan(conn.Topics(), path, 0)
		scan.Join(key)
		scan.Join(other)
		defer scan.Leave(key)
		defer scan.Leave(other)
		_, err = open(other, scan)
		testcheck.Must(t, err)
		resume := server.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Method == "StreamRead" && p.Direction == topicd.FromServer {
				return fault
			}
			return topicd.Fault{}
		})
		appendOne()
		testcheck.Must(t, server.Control.Expire(path))
		resume()
		appendOne()
		if _, err = open(key, scan); ydb.Is(err, Ydb.StatusIds_UNAVAILABLE) {
			_, err = open(key, scan) // with a new read session
		}
		if !errors.Is(err, journal.ErrCorrupt) {
			t.Errorf("error %v, want ErrCorrupt", err)
		}
	})
}
