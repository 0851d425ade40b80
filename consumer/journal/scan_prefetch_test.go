package journal_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"

	"sqsgate/consumer/journal"
	"sqsgate/consumer/lease"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/topicd"
)

// The journal is read before the fence is written. What the previous owner appends in between is
// replayed too, even if the key that began the read has given up.
func TestReplayIncludesAppendsAfterThePrefetch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn := testserver.Start(t, topicd.Options{}).Conn
		const path = "/local/sqsgate/journal"
		topics := journal.Topics{Topics: conn.Topics(), Scheme: conn.Scheme()}
		_, err := topics.Ensure(t.Context(), path, 1, nil)
		testcheck.Must(t, err)
		acks := make(chan journal.Ack, 1)
		options := journal.Options{Topics: conn.Topics(), Path: path, Key: journal.Key{Incarnation: 1}, Acked: func(a journal.Ack) { acks <- a }}
		previous, _, err := journal.Open(t.Context(), options)
		testcheck.Must(t, err)
		defer previous.Close()
		want := []lease.Op{{Kind: lease.OpDelete, Offset: 0, Count: 1}, {Kind: lease.OpDelete, Offset: 5, Count: 1}}
		testcheck.Must(t, previous.Append(0, want[:1], nil))
		testcheck.Must(t, (<-acks).Err)

		options.Scan, options.Acked = journal.NewScan(conn.Topics(), path, 0), func(journal.Ack) {}
		other := options
		other.Key.Partition = 1
		options.Scan.Join(options.Key)
		defer options.Scan.Leave(options.Key)
		options.Scan.Join(other.Key)
		errMoved := errors.New("moved")
		other.May = func(context.Context) error { return errMoved }
		if _, _, err := journal.Open(t.Context(), other); !errors.Is(err, errMoved) {
			t.Fatalf("opening without a mandate: %v", err)
		}
		options.Scan.Leave(other.Key)
		synctest.Wait() // the server has sent all records

		testcheck.Must(t, previous.Append(0, want[1:], nil))
		testcheck.Must(t, (<-acks).Err)
		next, replay, err := journal.Open(t.Context(), options)
		testcheck.Must(t, err)
		defer next.Close()
		if diff := cmp.Diff(want, replay.Ops); diff != "" {
			t.Errorf("ops (-want +got):\n%s", diff)
		}
	})
}
