package cluster_test

import (
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
)

func TestStoppingGatewayDoesNotReportABacklogAsEmpty(t *testing.T) {
	testsize.Slow(t)
	endLocal := func(m *teststack.FleetMember) { m.Consumer.EndWaits() }
	endForwarded := func(m *teststack.FleetMember) { m.Server.EndWaits() }

	for name, c := range map[string]struct {
		shards   int
		endWaits func(*teststack.FleetMember)
	}{
		"owner of a queue":   {1, endLocal},
		"owner of a shard":   {throttledShards, endLocal},
		"watcher of a shard": {throttledShards, endForwarded},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m, q := openThrottledQueue(t, c.shards, "a")
				sendBacklog(m.Stack, q, 0, 120, 900) // Reading it takes longer than the request may.

				time.AfterFunc(time.Second, func() { c.endWaits(m) })
				if code := m.ErrorCode("ReceiveMessage", object{"QueueUrl": q}); code != "ServiceUnavailable" {
					t.Errorf("got %s, want ServiceUnavailable", code)
				}
			})
		})
	}
}
