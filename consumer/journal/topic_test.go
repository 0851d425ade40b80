package journal_test

import (
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"

	"sqsgate/consumer/journal"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

func TestRemoveChecksItsResult(t *testing.T) {
	for name, fault := range map[string]func(*topicd.Control, string, int) func(){
		"skipped": (*topicd.Control).SkipChanges, "failed lookup": (*topicd.Control).FailChangeLookups,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { removeDespite(t, fault) })
		})
	}
}

func removeDespite(t *testing.T, fault func(control *topicd.Control, path string, count int) (release func())) {
	const stateRoot = "/local/sqsgate"
	server := testserver.Start(t, topicd.Options{})
	conn := server.Conn
	control := server.Control
	topic := journal.Path(stateRoot, "q", "c", 1)
	topics := &journal.Topics{Topics: conn.Topics(), Scheme: conn.Scheme(), Logger: slog.New(slog.DiscardHandler)}
	if _, err := topics.Ensure(t.Context(), topic, 1, nil); err != nil {
		t.Fatal(err)
	}
	remove := func() error { return journal.Remove(t.Context(), conn.Topics(), conn.Scheme(), stateRoot, topic) }

	release := fault(control, topic, 1000)
	if err := remove(); !errors.Is(err, ydb.ErrUnconfirmed) || !ydb.Retryable(err) || ydb.Missing(err) {
		t.Errorf("while drops have no effect: %v, want a retryable error", err)
	}
	release()

	var failed bool
	control.Intercept(func(p topicd.Passing) topicd.Fault {
		if p.Method == "RemoveDirectory" && !failed {
			failed = true
			return topicd.Fault{Status: Ydb.StatusIds_SCHEME_ERROR}
		}
		return topicd.Fault{}
	})
	fault(control, topic, 1)
	if err := remove(); err != nil {
		t.Fatal(err)
	}
	resp, err := conn.Scheme().DescribePath(t.Context(), &Ydb_Scheme.DescribePathRequest{Path: stateRoot + "/journal/q"})
	if err := ydb.Operation(resp.GetOperation(), err, nil); !ydb.Missing(err) {
		t.Errorf("describing the journal's directory: %v, want it missing", err)
	}
	if err := remove(); err != nil {
		t.Errorf("removing a missing journal: %v", err)
	}
}
