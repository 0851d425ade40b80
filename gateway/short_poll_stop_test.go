package gateway_test

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/topicd"
)

func TestStoppingGatewayDoesNotReportABacklogAsEmpty(t *testing.T) {
	endLocal := func(m *fleetMember) { m.consumer.EndWaits() }
	endForwarded := func(m *fleetMember) { m.server.EndWaits() }

	for name, c := range map[string]struct {
		shards   int
		endWaits func(*fleetMember)
	}{
		"owner of a queue":   {1, endLocal},
		"owner of a shard":   {throttledShards, endLocal},
		"watcher of a shard": {throttledShards, endForwarded},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := &fleet{t: t, net: newNetwork(), before: func() {}, profile: topicd.ProfileStrict, readQuota: true}
				m := f.open([]string{"a"}).all[0]
				q := m.create("q", sharded("q", c.shards, "YdbMaxActivePartitions", strconv.Itoa(c.shards), "YdbPartitionWriteSpeedBytes", "131072"))
				m.messages(q, object{"WaitTimeSeconds": 1})
				m.sendBacklog(q, 0, 120, 900) // Reading it takes longer than the request may.

				time.AfterFunc(time.Second, func() { c.endWaits(m) })
				if code := m.rejected("ReceiveMessage", object{"QueueUrl": q}); code != "ServiceUnavailable" {
					t.Errorf("got %s, want ServiceUnavailable", code)
				}
			})
		})
	}
}
