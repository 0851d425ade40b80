package catalog_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
)

// Release 0.1 had another default consumer, and did not record it. A gateway with today's default must name that consumer,
// and must not take its queues for deleted if the operator overrides the check.
func TestQueueOfTheFormerDefaultConsumerIsKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		old := s.admitted("@"+consumer, unrecorded)
		s.create(old.Catalog, "orders") // It has no journal that would show its consumer.
		old.stop()
		s.rejected(s.deploy("@sqsgate"), "consumer", `"sqsgate"`, "--consumer "+consumer)

		forced := s.admitted("@sqsgate", from("", "sqsgate"))
		for range 2 {
			_, err := forced.Check(t.Context(), "orders")
			if other, ok := errors.AsType[*catalog.AnotherConsumerError](err); !ok || other.There != consumer {
				t.Errorf("checking the queue: %v, want an error that names %s", err, consumer)
			}
			testcheck.Sleep(10 * time.Minute)
		}
	})
}
