package members_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"sqsgate/cluster/members"
	"sqsgate/internal/shard"
)

func shardOwners(gateways []registration, queue string, shards int) (names []string) {
	roster := members.NewRoster(gateways)
	for i := range shards {
		m, _ := roster.Owner(shard.Name(queue, i, shards))
		names = append(names, m.Name)
	}
	return names
}

func TestShardsAreSpreadEvenly(t *testing.T) {
	var gateways []registration
	for n := range byte(20) {
		gateways = append(gateways, active(n+1, fmt.Sprint("gw", n)))
		for shards := 2; shards <= shard.Max; shards++ {
			loads := make(map[string]int)
			for _, g := range gateways {
				loads[g.Name] = 0
			}
			for _, name := range shardOwners(gateways, "/local/q@c", shards) {
				loads[name]++
			}
			if all := slices.Collect(maps.Values(loads)); len(all) != len(gateways) || slices.Max(all)-slices.Min(all) > 1 {
				t.Errorf("%d shards on %d gateways: %v", shards, len(gateways), loads)
			}
		}
	}
}

// All versions must compute the same owners, and losing a gateway should move few other shards.
func TestShardOwnersAreStable(t *testing.T) {
	gateways := []registration{active(1, "a"), active(2, "b"), active(3, "c"), active(4, "d")}
	if got := fmt.Sprint(shardOwners(gateways, "/local/q@c", 8)); got != "[b b c c d a a d]" {
		t.Errorf("the owners are %s", got)
	}
	const queues = 1000
	moved := 0
	for i := range queues {
		before, after := shardOwners(gateways, fmt.Sprint(i), 4), shardOwners(gateways[1:], fmt.Sprint(i), 4)
		for s := range before {
			if before[s] != "a" && before[s] != after[s] {
				moved++
			}
		}
	}
	if moved > queues*55/100 {
		t.Errorf("losing one of four gateways moved %d other shards of %d queues", moved, queues)
	}
}

func TestOnlyQueuesOfTheLeaverMove(t *testing.T) {
	const queues = 3000
	all := members.NewRoster([]registration{active(1, "a"), active(2, "b"), active(3, "c")})
	rest := members.NewRoster([]registration{active(1, "a"), active(3, "c")})

	count := map[string]int{}
	for i := range queues {
		q := fmt.Sprint("q", i)
		was, _ := all.Owner(q)
		count[was.Name]++
		if now, ok := rest.Owner(q); !ok || (was.Name != "b" && now.ID != was.ID) {
			t.Fatalf("%s moved from %s to %s", q, was.Name, now.Name)
		}
	}
	for _, name := range []string{"a", "b", "c"} {
		if n := count[name]; n < queues/3*8/10 || n > queues/3*12/10 {
			t.Errorf("%s has %d of %d queues", name, n, queues)
		}
	}
}
