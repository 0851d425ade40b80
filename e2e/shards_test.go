//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
)

// TestShardedCommits loads a sharded queue until a partition has split. Every shard must then commit its
// partitions to their ends, including the children that its read session has not named at first.
func TestShardedCommits(t *testing.T) {
	t.Parallel()
	d := newDeployment(t, separate, "--consumer", "shards")
	db := d.YDB(t)
	q := d.Actions(t, jsonProtocol).Create(t, "sharded", attributes{"YdbShards": "2", "VisibilityTimeout": "600"})
	topic := d.topicOf("sharded")
	splitEarly(t, db, topic)
	round := func() {
		const groups = 16
		for g := range groups {
			q.Send(strings.Repeat("x", 8<<10), inGroup(fmt.Sprint("g", g), ""))
		}
		q.Delete(q.ReceiveAll(groups)...)
	}
	testcheck.Eventually(t, 2*time.Minute, "a split", func() bool {
		round()
		return partitions(t.Context(), t, db, topic) > 2
	})
	round()
	testcheck.Eventually(t, time.Minute, "the commits of all partitions", func() bool { return allCommitted(t, db, topic, "shards") })
	q.WantNone(1)
}
