package access_test

import (
	"testing"

	"sqsgate/internal/testing/teststack"
)

func TestDroppingAForeignTopicNeedsTheRightOnThePath(t *testing.T) {
	t.Parallel()
	withOrderKeys(t, func(_ *testing.T, s *teststack.Stack) {
		queue := object{"QueueUrl": "orders@billing"}
		s.CreateYDBTopic("/local/orders", 1)
		s.WriteRecords("/local/orders", 0, "app", teststack.TextRecord("kept"))

		s.CreateSNSTopic("feed", teststack.Attributes{"YdbTopic": "orders"})
		s.WantSNS(snsAs(s, "BILLING", "DeleteTopic", "TopicArn", teststack.TopicARNPrefix+"feed"), "200")

		for _, key := range []string{"BILLING", "CONSUMERS", "PATH"} {
			s.WantConsumers("/local/orders")
			s.WantAs(key, "CreateQueue", queueWith("orders@billing", nil), "200")
			s.WantAs(key, "ReceiveMessage", object{"QueueUrl": "orders@billing", "WaitTimeSeconds": 1}, `200 "Body":"kept"`)
			s.WantAs(key, "DeleteQueue", queue, "200")
			s.WantAs(key, "ReceiveMessage", queue, "400 QueueDoesNotExist")
		}
		s.WantNoYDBTopic("/local/orders")

		// The gateway creates the topic this time.
		s.WantAs("BILLING", "CreateQueue", queueWith("orders@billing", nil), "200")
		s.WantAs("BILLING", "DeleteQueue", queue, "200")
		s.WantNoYDBTopic("/local/orders")
	})
}
