package mixed_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
)

func TestDeletingAllListedQueuesKeepsAnotherApplicationsConsumers(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*catalog.Options){
		"defaults":                      nil,
		"keep_existing_topics is false": func(o *catalog.Options) { o.DropExistingTopics = true },
		"auto_create_consumer":          func(o *catalog.Options) { o.AutoCreateConsumer = true },
	} {
		t.Run(name, func(t *testing.T) {
			teststack.Run(t, teststack.Options{Catalog: change, Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
				s.CreateYDBTopic("/local/orders", 1, "counted", "named", "received", "claimed")
				s.CreateYDBTopic("/local/single", 1, "shop")
				s.QueueAttributes("single@shop")
				s.QueueAttributes("orders@counted")
				s.CreateQueue("orders@named", nil)
				s.Receive("orders@received", nil)
				setOne(s, "orders@claimed", period, longestPeriod)
				s.CreateQueue("orders@created", nil)
				if name == "auto_create_consumer" {
					s.QueueAttributes("orders@automatic")
				}

				testcheck.Elapse(time.Second)
				for _, queue := range s.QueueNames() {
					s.Call("DeleteQueue", object{"QueueUrl": queue})
				}
				testcheck.Elapse(time.Minute)

				if left := s.Catalog.Entries("", "", 10); len(left) > 0 {
					t.Errorf("the catalog still has %v", left)
				}
				s.WantConsumers("/local/orders", "counted", "named")
				if named := ydb.ConsumerOf(s.DescribeYDBTopic("/local/orders"), "named"); ydb.IsQueueConsumer(named) {
					t.Errorf("the consumer %v is still marked as a queue's", named)
				}
				s.WantConsumers("/local/single", "shop")
				s.QueueAttributes("single@shop")
			})
		})
	}
}

func TestConsumerOfUnknownUseIsNotDeleted(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(_ *testing.T, s *teststack.Stack) {
		s.CreateYDBTopic("/local/orders", 1, "shop")
		defer s.RejectJournal("orders@shop", Ydb.StatusIds_UNAUTHORIZED)()

		s.WantError("DeleteQueue", object{"QueueUrl": "orders@shop"}, http.StatusServiceUnavailable, "")
		s.WantConsumers("/local/orders", "shop")
	})
}
