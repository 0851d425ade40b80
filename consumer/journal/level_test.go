package journal_test

import (
	"errors"
	"testing"
	"testing/synctest"

	"sqsgate/consumer/journal"
	"sqsgate/consumer/lease"
	"sqsgate/internal/format"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testserver"
	"sqsgate/topicd"
)

func snapshotAfter(change func(*lease.Machine)) []byte {
	m := lease.New(lease.Config{})
	change(m)
	return m.Snapshot(nil)
}

// A record of level 4 is rejected at level 3, unless the journal has one already.
func TestAppendNeedsItsLevel(t *testing.T) {
	for name, tt := range map[string]struct {
		ops      []lease.Op
		snapshot []byte
	}{
		"cursor":         {ops: []lease.Op{{Kind: lease.OpDelete, Count: 1}, {Kind: lease.OpCursor, Offset: 1}}},
		"hold":           {ops: []lease.Op{{Kind: lease.OpHide}}},
		"move in a lane": {ops: []lease.Op{{Kind: lease.OpMove, Sequence: lease.FirstUpgradedMove}}},
		"checkpoint":     {snapshot: snapshotAfter(func(m *lease.Machine) { m.SetCheckpoint(1, nil) })},
		"lanes":          {snapshot: snapshotAfter(func(m *lease.Machine) { m.SkipMovesTo(lease.FirstUpgradedMove) })},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const path = "/local/sqsgate/journal"
				conn := testserver.Start(t, topicd.Options{}).Conn
				topics := journal.Topics{Topics: conn.Topics(), Scheme: conn.Scheme()}
				_, err := topics.Ensure(t.Context(), path)
				testcheck.Must(t, err)
				acks := make(chan journal.Ack, 2)
				open := func() *journal.Log {
					log, _, err := journal.Open(t.Context(), journal.Options{
						Topics: conn.Topics(), Path: path, Key: journal.Key{Incarnation: 1},
						Acked: func(a journal.Ack) {
							if a.Err == nil {
								acks <- a
							}
						},
					})
					testcheck.Must(t, err)
					t.Cleanup(log.Close)
					return log
				}

				first := open()
				err = first.AppendAt(format.Settings, 0, tt.ops, tt.snapshot)
				synctest.Wait()
				if tooLow, ok := errors.AsType[*format.TooLowError](err); !ok || tooLow.Needs != format.Cursors {
					t.Errorf("at level 3: %v", err)
				}
				if end := logEnd(t, conn.Topics(), path); end != 1 {
					t.Fatalf("the journal has %d records, want only the Epoch record", end)
				}
				testcheck.Must(t, first.AppendAt(format.Cursors, 0, tt.ops, tt.snapshot))
				<-acks

				successor := open()
				testcheck.Must(t, successor.AppendAt(format.Settings, 0, tt.ops, tt.snapshot))
				<-acks
				if successor.AppendAt(format.Latest, 0, []lease.Op{{Kind: 200}}, nil) == nil {
					t.Error("an op without a level was appended")
				}
			})
		})
	}
}
