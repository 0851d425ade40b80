package cluster_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/gateway/internal/teststack"
	"sqsgate/internal/format"
	"sqsgate/topicd"
)

// delayCoordination delays the next request of a coordination session, so that a client can overtake the membership.
func delayCoordination(f *teststack.Fleet, delay time.Duration) {
	var delayed atomic.Bool
	f.Control.Intercept(func(p topicd.Passing) topicd.Fault {
		if p.Method == "Session" && p.Direction == topicd.FromClient && !delayed.Swap(true) {
			return topicd.Fault{Delay: delay}
		}
		return topicd.Fault{}
	})
}

func TestFirstEntryOfANewDeploymentHasTheLatestLevel(t *testing.T) {
	t.Parallel()
	firstRequests := map[string]func(*teststack.Stack){
		"sharded queue": func(s *teststack.Stack) { s.CreateQueue("q", teststack.Sharded("q", 2)) },
		"SNS topic":     func(s *teststack.Stack) { s.CreateSNSTopic("t", nil) },
		"adopted topic": func(s *teststack.Stack) {
			s.CreateYDBTopic("/local/q", 1, "ydb-sqs-consumer")
			s.Call("GetQueueUrl", object{"QueueName": "q"})
		},
	}

	for name, request := range firstRequests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := teststack.NewDistantFleet(t, format.Latest)
				a := f.All[0]
				if level := a.Catalog.Level(); level != format.Oldest {
					t.Fatalf("the level is %d before the first request, so the test shows nothing", level)
				}
				delayCoordination(f, time.Second)

				request(a.Stack)

				if level := a.Catalog.Level(); level != format.Latest {
					t.Errorf("the level is %d after the first request, want %d", level, format.Latest)
				}
			})
		})
	}
}

func TestFirstEntryDoesNotWaitForAnEarlierGatewayToLeave(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewDistantFleet(t, format.Oldest)
		f.Protocols.Max = uint32(format.Latest)
		f.Add("b")
		b := f.All[1]

		code := b.ErrorCode("CreateQueue", object{"QueueName": "q", "Attributes": teststack.Sharded("q", 2)})
		if code != "InvalidAttributeValue" {
			t.Errorf("a sharded queue beside an earlier gateway: got %s, want InvalidAttributeValue", code)
		}

		b.CreateQueue("q", nil)
		if level := b.Catalog.Level(); level != format.Oldest {
			t.Errorf("the level is %d beside an earlier gateway, want %d", level, format.Oldest)
		}
	})
}
