//go:build e2e

package e2e

import (
	"fmt"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
)

// TestShardedCommits loads a sharded queue until a partition has split. Every shard must then commit its
// partitions to their ends, including the children that its read session has not named at first.
func TestShardedCommits(t *testing.T) {
	t.Parallel()
	d := newDeployment(t, separate, "--consumer", "shards")
	db, topic := d.YDB(t), "sharded"
	q := d.Actions(t, jsonProtocol).Create(t, topic, attributes{"YdbShards": "2", "VisibilityTimeout": "600"})
	if d.root != "" {
		topic = path.Join(d.root, "queues", topic)
	}
	splitEarly(t, db, topic)
	round := func() {
		const groups = 16
		for g := range groups {
			q.Send(strings.Repeat("x", 8<<10), inGroup(fmt.Sprint("g", g), ""))
		}
		q.Delete(q.ReceiveAll(groups)...)
	}
	eventually(t, 2*time.Minute, "a split", func() bool {
		round()
		return partitions(t.Context(), t, db, topic) > 2
	})
	round()
	eventually(t, time.Minute, "the commits of all partitions", func() bool {
		described, err := db.Topic().DescribeTopicConsumer(t.Context(), topic, "shards", topicoptions.IncludeConsumerStats())
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range described.Partitions {
			if p.PartitionConsumerStats.CommittedOffset != p.PartitionStats.PartitionsOffset.End {
				return false
			}
		}
		return true
	})
	q.WantNone(1)
}
