package access_test

import (
	"testing"

	"sqsgate/gateway/internal/teststack"
)

func TestDroppingAForeignTopicNeedsTheRightOnThePath(t *testing.T) {
	t.Parallel()
	withOrderKeys(t, func(_ *testing.T, s *teststack.Stack) {
		queue := object{"QueueUrl": "orders@billing"}
		s.MakeTopic(teststack.OrdersTopic, 1)
		s.Write(teststack.OrdersTopic, 0, "app", teststack.TextRecord("kept"))

		s.FanOut("feed", teststack.Settings{"YdbTopic": "orders"})
		s.WantOutcome(s.SNSAs("BILLING", "DeleteTopic", "TopicArn", teststack.TopicPrefix+"feed"), "200")

		for _, key := range []string{"BILLING", "CONSUMERS", "PATH"} {
			s.WantConsumers(teststack.OrdersTopic)
			s.WantAs(key, "CreateQueue", queueWith("orders@billing", nil), "200")
			s.WantAs(key, "ReceiveMessage", object{"QueueUrl": "orders@billing", "WaitTimeSeconds": 1}, `200 "Body":"kept"`)
			s.WantAs(key, "DeleteQueue", queue, "200")
			s.WantAs(key, "ReceiveMessage", queue, "400 QueueDoesNotExist")
		}
		s.WantNoTopic(teststack.OrdersTopic)

		// The gateway creates the topic this time.
		s.WantAs("BILLING", "CreateQueue", queueWith("orders@billing", nil), "200")
		s.WantAs("BILLING", "DeleteQueue", queue, "200")
		s.WantNoTopic(teststack.OrdersTopic)
	})
}
