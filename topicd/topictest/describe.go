package topictest

import (
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

// await polls done until it returns true, and fails the test when its time is up.
func (s *subject) await(what string, done func() bool) {
	s.Helper()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for !done() {
		select {
		case <-tick.C:
		case <-s.ctx.Done():
			s.Fatalf("timed out waiting for %s", what)
		}
	}
}

// describe returns a complete description of the topic. During a split, YDB may omit the partition and its children.
// The tests split only topics that have one partition, so such a description lists none.
func (s *subject) describe() *Ydb_Topic.DescribeTopicResult {
	s.Helper()
	out := new(Ydb_Topic.DescribeTopicResult)
	lacksStats := func(p *Ydb_Topic.DescribeTopicResult_PartitionInfo) bool { return p.GetPartitionStats() == nil }
	s.await("a complete description", func() bool {
		s.Helper()
		res, err := s.topics.DescribeTopic(s.ctx, &Ydb_Topic.DescribeTopicRequest{Path: s.path, IncludeStats: true, IncludeLocation: true})
		s.must(res, err, Ydb.StatusIds_SUCCESS, out)
		return len(out.GetPartitions()) > 0 && !slices.ContainsFunc(out.GetPartitions(), lacksStats)
	})
	return out
}

// committed returns the offset of the consumer "c". It waits while a split hides the partition or its statistics.
func (s *subject) committed(partition int64) int64 {
	s.Helper()
	var stats *Ydb_Topic.DescribeConsumerResult_PartitionConsumerStats
	s.await("the committed offset", func() bool {
		s.Helper()
		out := new(Ydb_Topic.DescribeConsumerResult)
		res, err := s.topics.DescribeConsumer(s.ctx, &Ydb_Topic.DescribeConsumerRequest{Path: s.path, Consumer: "c", IncludeStats: true})
		s.must(res, err, Ydb.StatusIds_SUCCESS, out)
		for _, p := range out.GetPartitions() {
			if p.GetPartitionId() == partition {
				stats = p.GetPartitionConsumerStats()
			}
		}
		return stats != nil
	})
	return stats.GetCommittedOffset()
}
