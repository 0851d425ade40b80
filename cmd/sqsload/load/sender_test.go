package load

import (
	"testing"
	"testing/synctest"
)

func TestTenantsGiveAStandardQueueGroups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		queue := &fake{}
		runShown(t, queue, Options{Scenario: CycleBatch, Connections: 2, Tenants: 7})

		seen := map[string]bool{}
		for _, m := range queue.deleted {
			seen[m.group] = true
		}
		if len(seen) != 7 || seen[""] {
			t.Errorf("the messages have the groups %v, want seven", seen)
		}
	})
}
