package catalog_test

import (
	"testing"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/ydb"
)

// Others may remove the consumer of the log.
func TestCreateAndDeleteWithoutTheLogsConsumer(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	c, _ := s.gateway(func(o *catalog.Options) { o.StateRoot = "state" })
	resp, err := s.topics.AlterTopic(s.ctx(), &Ydb_Topic.AlterTopicRequest{Path: "/local/state/catalog", DropConsumers: []string{"catalog"}})
	if err := ydb.Operation(resp.GetOperation(), err, nil); err != nil {
		t.Fatal(err)
	}
	if _, created, err := c.Create(s.ctx(), catalog.CreateRequest{Name: "q"}); err != nil || !created {
		t.Fatalf("Create: %v, %v", created, err)
	}
	if _, err := c.Delete(s.ctx(), "q"); err != nil {
		t.Fatalf("Delete: %v", err)
	}
}
