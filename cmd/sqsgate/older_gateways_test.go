package main

import (
	"slices"
	"testing"
	"testing/synctest"

	"sqsgate/gateway"
	"sqsgate/members"
)

func TestOnlyRunningOlderGatewaysPreventTheStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		older, current := members.Protocols{Min: 2, Max: 2}, members.Protocols{Min: gateway.PeerProtocolMin, Max: gateway.PeerProtocolMax}
		var heartbeat int64
		got, err := runningOlder(t.Context(), func() ([]members.Member, error) {
			heartbeat++
			return []members.Member{
				{ID: members.ID{1}, Name: "killed", Protocols: older},
				{ID: members.ID{2}, Name: "running", Protocols: older, Last: heartbeat},
				{ID: members.ID{3}, Name: "current", Protocols: current, Last: heartbeat},
			}, nil
		})
		if err != nil || !slices.Equal(got, []string{"running"}) {
			t.Errorf("got %q, %v", got, err)
		}
	})
}
