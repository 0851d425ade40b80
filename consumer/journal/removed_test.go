package journal_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/consumer/journal"
	"sqsgate/internal/testserver"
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
		control := topicd.NewControl()
		server, err := testserver.New(topicd.Options{FS: vfs.NewMem(), Control: control})
		must(t, err)
		conn := ydb.InProcess("/local", server.Register)
		defer func() { must(t, errors.Join(conn.Close(context.Background()), server.Close())) }()
		_, err = (&journal.Topics{Topics: conn.Topics(), Scheme: conn.Scheme()}).Ensure(t.Context(), path)
		must(t, err)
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
		must(t, err)
		appendOne := func() {
			must(t, log.Append(0, nil, nil))
			synctest.Wait()
		}
		appendOne()
		scan := journal.NewScan(conn.Topics(), path, 0)
		scan.Join(key)
		scan.Join(other)
		defer scan.Leave(key)
		defer scan.Leave(other)
		_, err = open(other, scan)
		must(t, err)
		resume := control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Method == "StreamRead" && p.Direction == topicd.FromServer {
				return fault
			}
			return topicd.Fault{}
		})
		appendOne()
		must(t, control.Expire(path))
		resume()
		appendOne()
		if _, err = open(key, scan); ydb.Is(err, Ydb.StatusIds_UNAVAILABLE) {
			_, err = open(key, scan) // with a new read session
		}
		if !errors.Is(err, journal.ErrDamaged) {
			t.Errorf("error %v, want ErrDamaged", err)
		}
	})
}
