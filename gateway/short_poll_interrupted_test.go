package gateway_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/topicd"
)

// withMessageBehindBacklog runs a test with one gateway under a read quota. The only visible message of its
// queue "q" is behind 5 s of reading.
func withMessageBehindBacklog(t *testing.T, shards int, test func(t *testing.T, f *fleet, q string)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		f := &fleet{t: t, net: newNetwork(), before: func() {}, profile: topicd.ProfileStrict, readQuota: true}
		s := f.open([]string{"a"}).all[0].stack
		q := s.create("q", sharded("q", shards, "YdbMaxActivePartitions", fmt.Sprint(shards), "YdbPartitionWriteSpeedBytes", "131072"))
		s.messages(q, object{"WaitTimeSeconds": 1})

		s.sendBacklog(q, 0, 20, 900)
		s.sendTo(q, 0, throttledShards, "visible")
		test(t, f, q)
	})
}

func TestWaitingShortPollFollowsItsQueue(t *testing.T) {
	withMessageBehindBacklog(t, 1, func(t *testing.T, f *fleet, q string) {
		first := f.all[0]
		found := make(chan int, 1)
		go func() { found <- len(first.messages(q, object{"WaitTimeSeconds": 0})) }()

		<-time.After(time.Second)
		f.add("b")
		f.add("c")
		f.agree()
		if home, _ := f.home("q"); home == first {
			t.Error("the queue has not moved")
		}

		if n := <-found; n != 1 {
			t.Errorf("found %d messages, want 1", n)
		}
	})
}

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
			withMessageBehindBacklog(t, c.shards, func(t *testing.T, f *fleet, q string) {
				// Only a backlog is left, which takes longer to read than the gateway's retries last.
				m := f.all[0]
				m.sendBacklog(q, 0, 100, 900)
				m.messages(q, object{"WaitTimeSeconds": 10, "VisibilityTimeout": 900})

				time.AfterFunc(time.Second, func() { c.endWaits(m) })
				if code := m.rejected("ReceiveMessage", object{"QueueUrl": q}); code != "ServiceUnavailable" {
					t.Errorf("got %s, want ServiceUnavailable", code)
				}
			})
		})
	}
}
