package catalog

import (
	"fmt"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/shard"
)

// ShardsError explains why a queue cannot be created with several shards. It wraps ErrRejected.
type ShardsError struct {
	Reason string // complete sentences for the client
}

func (e *ShardsError) Error() string { return "the queue cannot be sharded: " + e.Reason }

func (e *ShardsError) Unwrap() error { return ErrRejected }

// checkShards checks the shards of a new queue. t is its topic, or nil if that does not exist yet.
func (c *Catalog) checkShards(s settings, t *Ydb_Topic.DescribeTopicResult) error {
	if s.shards > 1 && !c.SNS().Upgraded() { // An earlier version would serve the whole queue from the wrong journal partitions.
		return &ShardsError{"Gateways of an earlier version can still join this deployment. Upgrade all gateways, and then retry."}
	}
	return checkRanges(s, t)
}

// checkRanges checks that each partition of a topic lies in one shard.
func checkRanges(s settings, t *Ydb_Topic.DescribeTopicResult) error {
	for _, p := range t.GetPartitions() {
		if _, ok := shard.OfRange(p.GetKeyRange().GetFromBound(), p.GetKeyRange().GetToBound(), int(s.shards)); !ok {
			return &ShardsError{fmt.Sprintf("The key range of the topic's partition %d spans several shards. "+
				"Use an autopartitioned topic that was created with a multiple of %d partitions.", p.GetPartitionId(), s.shards)}
		}
	}
	return nil
}
