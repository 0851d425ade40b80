package access_test

import (
	"testing"

	"sqsgate/internal/testing/teststack"
)

func TestDeniedMoveTaskNamesNoHiddenQueue(t *testing.T) {
	t.Parallel()
	for _, policies := range []string{"off", "enforce"} {
		teststack.Run(t, teststack.WithPolicies(t, policies), func(_ *testing.T, s *teststack.Stack) {
			s.StoreQueue("shop-dead")
			for _, name := range []string{"shop", "payroll"} {
				s.WantAs("ADMIN", "CreateQueue", object{"QueueName": name, "Attributes": teststack.RedriveTo("shop-dead")}, "200")
			}

			task := object{"SourceArn": teststack.QueueARNPrefix + "shop-dead"}
			s.WantAs("SHOP", "StartMessageMoveTask", task,
				`403 "Access to a queue that uses shop-dead as its dead-letter queue is denied. Specify a DestinationArn."`)

			task["DestinationArn"] = teststack.QueueARNPrefix + "shop"
			s.WantAs("SHOP", "StartMessageMoveTask", task, "200")
		})
	}
}
