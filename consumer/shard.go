package consumer

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/shard"
)

// A shard is a Queue that sees only the partitions of one key range (ADR 46). Its topicClient leaves the
// others out of every description, and it has journal partitions and a read session of its own.

const (
	// partitionsPerJournal is how many partitions of a queue share one of its journal. The lowest
	// write quota of a journal partition covers about 65,000 batched messages/s.
	partitionsPerJournal = 16
	// maxJournalPartitions bounds the partitions that a journal is created with.
	maxJournalPartitions = 32
)

// shards returns the number of shards of the queue.
func (s *Spec) shards() int { return max(1, s.Shards) }

// newJournalPartitions returns how many partitions the journal is created with.
func (s *Spec) newJournalPartitions() int64 {
	n := int64(s.shards())
	each := (s.MaxPartitions + n*partitionsPerJournal - 1) / (n * partitionsPerJournal)
	return n * max(1, min(each, maxJournalPartitions/n))
}

// setJournalPartitions divides the partitions of the journal among the shards. Two shards must never
// share one, because each would trim the other's records.
func (r *topicClient) setJournalPartitions(total int64) error {
	n := int64(r.shards())
	if total%n != 0 {
		return fmt.Errorf("journal %s has %d partitions, which is not a multiple of the queue's %d shards", r.journalTopic, total, n)
	}
	r.journalPartitions = total / n
	return nil
}

// journalPartition returns the journal partition that holds the records of a partition.
func (r *topicClient) journalPartition(partition int64) int64 {
	return int64(r.Shard) + int64(r.shards())*(partition%r.journalPartitions)
}

// ownPartitions removes the partitions of other shards from a description. Only the topic's description
// has key ranges, so it is requested when there is a new partition.
func (r *topicClient) ownPartitions(ctx context.Context, result *Ydb_Topic.DescribeConsumerResult) error {
	type described = *Ydb_Topic.DescribeConsumerResult_PartitionInfo
	var shardOf map[int64]int
	if known := r.shardOf.Load(); known != nil {
		shardOf = *known
	}
	unknown := func(p described) bool { _, ok := shardOf[p.GetPartitionId()]; return !ok }
	if slices.ContainsFunc(result.GetPartitions(), unknown) {
		topic, err := r.describeTopic(ctx, r.Topic, false)
		if err != nil {
			return fmt.Errorf("describing topic %s: %w", r.Topic, err)
		}
		found := make(map[int64]int, len(topic.GetPartitions()))
		maps.Copy(found, shardOf)
		for _, p := range topic.GetPartitions() {
			var within bool
			found[p.GetPartitionId()], within = shard.OfRange(p.GetKeyRange().GetFromBound(), p.GetKeyRange().GetToBound(), r.Shards)
			if !within {
				return fmt.Errorf("partition %d of %s spans several of the queue's %d shards; recreate the queue", p.GetPartitionId(), r.Topic, r.Shards)
			}
		}
		shardOf = found
		r.shardOf.Store(&found)
		if slices.ContainsFunc(result.GetPartitions(), unknown) {
			return fmt.Errorf("the description of topic %s does not include its latest split yet", r.Topic)
		}
	}
	result.Partitions = slices.DeleteFunc(result.GetPartitions(), func(p described) bool { return shardOf[p.GetPartitionId()] != r.Shard })
	return nil
}

// inOtherShard reports whether a partition is known to belong to another shard.
func (r *topicClient) inOtherShard(partition int64) bool {
	known := r.shardOf.Load()
	if known == nil {
		return false
	}
	s, ok := (*known)[partition]
	return ok && s != r.Shard
}

// partitionsToName returns the partitions that a shard's read session names. The server would otherwise
// divide all partitions among the shards' sessions as it likes.
func (r *topicClient) partitionsToName(ctx context.Context) ([]int64, error) {
	if r.Shards <= 1 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, prepareTimeout)
	defer cancel()
	partitions, err := r.describe(ctx) // The server rejects a partition that it has removed.
	return slices.Sorted(maps.Keys(partitions)), err
}

// soleHome owns every queue. The shards of a process without a Home use it, because the read session of
// readerOwnership cannot be reopened after a split without stopping its partitions.
type soleHome struct{}

func (soleHome) Here(string) bool                { return true }
func (soleHome) Mandate(string) bool             { return true }
func (soleHome) Release(context.Context, string) {}
func (soleHome) Changed() <-chan struct{}        { return nil }
