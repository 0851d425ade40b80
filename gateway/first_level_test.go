package gateway_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/format"
	"sqsgate/members"
	"sqsgate/topicd"
)

// newDistantFleet starts a new deployment with one gateway that supports the levels up to the given one. It returns
// as soon as the gateway is a member, which is several round trips before a level can be recorded.
func newDistantFleet(t *testing.T, highest format.Level) *fleet {
	t.Helper()
	f := &fleet{t: t, net: newNetwork(), before: func() {}, latency: 150 * time.Millisecond}
	f.protocols = members.Protocols{Min: uint32(format.Oldest), Max: uint32(highest)}
	return f.open([]string{"a"})
}

// delayCoordination delays the next request of a coordination session, so that a client can overtake the membership.
func (f *fleet) delayCoordination(delay time.Duration) {
	var delayed atomic.Bool
	f.control.Intercept(func(p topicd.Passing) topicd.Fault {
		if p.Method == "Session" && p.Direction == topicd.FromClient && !delayed.Swap(true) {
			return topicd.Fault{Delay: delay}
		}
		return topicd.Fault{}
	})
}

func TestFirstEntryOfANewDeploymentHasTheLatestLevel(t *testing.T) {
	t.Parallel()
	firstRequests := map[string]func(*stack){
		"sharded queue": func(s *stack) { s.create("q", sharded("q", 2)) },
		"SNS topic":     func(s *stack) { s.fanOut("t", nil) },
		"adopted topic": func(s *stack) {
			s.makeTopic("/local/q", 1, "ydb-sqs-consumer")
			s.call("GetQueueUrl", object{"QueueName": "q"})
		},
	}

	for name, request := range firstRequests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newDistantFleet(t, format.Latest)
				a := f.all[0]
				if level := a.catalog.Level(); level != format.Oldest {
					t.Fatalf("the level is %d before the first request, so the test shows nothing", level)
				}
				f.delayCoordination(time.Second)

				request(a.stack)

				if level := a.catalog.Level(); level != format.Latest {
					t.Errorf("the level is %d after the first request, want %d", level, format.Latest)
				}
			})
		})
	}
}

func TestFirstEntryDoesNotWaitForAnEarlierGatewayToLeave(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newDistantFleet(t, format.Oldest)
		f.protocols.Max = uint32(format.Latest)
		f.add("b")
		b := f.all[1]

		code := b.rejected("CreateQueue", object{"QueueName": "q", "Attributes": sharded("q", 2)})
		if code != "InvalidAttributeValue" {
			t.Errorf("a sharded queue beside an earlier gateway: got %s, want InvalidAttributeValue", code)
		}

		b.create("q", nil)
		if level := b.catalog.Level(); level != format.Oldest {
			t.Errorf("the level is %d beside an earlier gateway, want %d", level, format.Oldest)
		}
	})
}
