package testserver_test

import (
	"errors"
	"net"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

const topic = "/local/t"

func create(t *testing.T, conn *ydb.Conn) {
	t.Helper()
	response, err := conn.Topics().CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{Path: topic})
	testcheck.Must(t, ydb.Operation(response.GetOperation(), err, nil))
}

func describe(t *testing.T, conn *ydb.Conn) error {
	response, err := conn.Topics().DescribeTopic(t.Context(), &Ydb_Topic.DescribeTopicRequest{Path: topic})
	return ydb.Operation(response.GetOperation(), err, nil)
}

func TestRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := testserver.Start(t, topicd.Options{})
		create(t, s.Conn)
		s.Restart(nil)
		testcheck.Must(t, describe(t, s.Conn))
		if created, described := s.Control.Calls("CreateTopic"), s.Control.Calls("DescribeTopic"); created != 0 || described != 1 {
			t.Errorf("the new Control counts %d creations and %d descriptions, want 0 and 1", created, described)
		}
		s.Restart(vfs.NewMem())
		if err := describe(t, s.Conn); !ydb.Missing(err) {
			t.Errorf("on an empty disk: %v, want a missing topic", err)
		}
	})
}

func TestCleanupClosesTheListener(t *testing.T) {
	lis, err := net.Listen("tcp", "127.0.0.1:0")
	testcheck.Must(t, err)
	t.Run("serving", func(t *testing.T) {
		testserver.Start(t, topicd.Options{}).ListenOn(lis)
	})
	if err := lis.Close(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("closing the listener again: %v", err)
	}
}
