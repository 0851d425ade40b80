package gateway_test

import "testing"

func TestDroppingAForeignTopicNeedsTheRightOnThePath(t *testing.T) {
	t.Parallel()
	withOrderKeys(t, func(_ *testing.T, s *stack) {
		queue := object{"QueueUrl": "orders@billing"}
		s.makeTopic(ordersTopic, 1)
		s.write(ordersTopic, 0, "app", textRecord("kept"))

		s.fanOut("feed", settings{"YdbTopic": "orders"})
		s.wantOutcome(s.snsAs("BILLING", "DeleteTopic", "TopicArn", topicPrefix+"feed"), "200")

		for _, key := range []string{"BILLING", "CONSUMERS", "PATH"} {
			s.wantConsumers(ordersTopic)
			s.wantAs(key, "CreateQueue", queueWith("orders@billing", nil), "200")
			s.wantAs(key, "ReceiveMessage", object{"QueueUrl": "orders@billing", "WaitTimeSeconds": 1}, `200 "Body":"kept"`)
			s.wantAs(key, "DeleteQueue", queue, "200")
			s.wantAs(key, "ReceiveMessage", queue, "400 QueueDoesNotExist")
		}
		s.wantNoTopic(ordersTopic)

		// The gateway creates the topic this time.
		s.wantAs("BILLING", "CreateQueue", queueWith("orders@billing", nil), "200")
		s.wantAs("BILLING", "DeleteQueue", queue, "200")
		s.wantNoTopic(ordersTopic)
	})
}
