package topicd

import (
	"testing"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Table_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Table"
)

func TestTableSession(t *testing.T) {
	t.Parallel()
	ts, _ := startControlled(t, Options{})
	tables := Ydb_Table_V1.NewTableServiceClient(ts.conn)
	ok := wantStatus(t, Ydb.StatusIds_SUCCESS)

	var created Ydb_Table.CreateSessionResult
	err := ok(tables.CreateSession(t.Context(), &Ydb_Table.CreateSessionRequest{})).GetResult().UnmarshalTo(&created)
	id := created.GetSessionId()
	if err != nil || id == "" {
		t.Fatalf("the session has the ID %q, %v", id, err)
	}

	var kept Ydb_Table.KeepAliveResult
	err = ok(tables.KeepAlive(t.Context(), &Ydb_Table.KeepAliveRequest{SessionId: id})).GetResult().UnmarshalTo(&kept)
	if err != nil || kept.GetSessionStatus() != Ydb_Table.KeepAliveResult_SESSION_STATUS_READY {
		t.Errorf("the session is %v, %v", &kept, err)
	}

	ok(tables.DeleteSession(t.Context(), &Ydb_Table.DeleteSessionRequest{SessionId: id}))
}
