package operations_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/timestamppb"

	"sqsgate/gateway"
	"sqsgate/internal/testing/teststack"
)

// receiveByDefaultPeriod puts the queue of [teststack.RunWithExistingTopic] into use without a MessageRetentionPeriod. Its
// consumer must skip the old message for that.
func receiveByDefaultPeriod(s *teststack.Stack) {
	s.T.Helper()
	skip := &Ydb_Topic.AlterConsumer{Name: teststack.DefaultConsumer, SetReadFrom: timestamppb.New(time.Now().Add(-5 * 24 * time.Hour))}
	s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/q", AlterConsumers: []*Ydb_Topic.AlterConsumer{skip}})
	s.Receive("q", object{"VisibilityTimeout": 1})
}

func TestRejectedFirstPeriodExpiresNoBacklog(t *testing.T) {
	t.Parallel()
	d := teststack.DeclaredQueue("q", teststack.Attributes{"MessageRetentionPeriod": fortnight})
	starting := teststack.Options{Gateway: func(o *gateway.Options) { o.Declarations = d.Queues }}

	teststack.RunWithExistingTopic(t, starting, func(_ *testing.T, s *teststack.Stack) {
		s.Control.Fail("AlterTopic", 100, Ydb.StatusIds_PRECONDITION_FAILED)
		s.WantError("ReceiveMessage", object{"QueueUrl": "q"}, http.StatusBadRequest, "Set MessageRetentionPeriod")
	})
}
