package topictest

import (
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"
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

// described unpacks a description. It returns false after a status that YDB returns for a failed lookup or a
// restarting tablet, which a gateway retries.
func (s *subject) described(res response, err error, into proto.Message) bool {
	s.Helper()
	passing := []Ydb.StatusIds_StatusCode{
		Ydb.StatusIds_GENERIC_ERROR, Ydb.StatusIds_INTERNAL_ERROR, Ydb.StatusIds_UNAVAILABLE, Ydb.StatusIds_OVERLOADED,
	}
	if op := res.GetOperation(); slices.Contains(passing, op.GetStatus()) {
		s.saw("a description fails with %v and is repeated: %v", op.GetStatus(), op.GetIssues())
		return false
	}
	s.must(res, err, Ydb.StatusIds_SUCCESS, into)
	return true
}

// describe returns a complete description of the topic. During a split, YDB may omit the partition and its children.
// The tests split only topics that have one partition, so such a description lists none.
func (s *subject) describe() *Ydb_Topic.DescribeTopicResult {
	s.Helper()
	out := new(Ydb_Topic.DescribeTopicResult)
	lacksStats := func(p *Ydb_Topic.DescribeTopicResult_PartitionInfo) bool { return p.GetPartitionStats() == nil }
	s.await("a complete description", func() bool {
		s.Helper()
		res, err := s.topics.DescribeTopic(s.ctx, &Ydb_Topic.DescribeTopicRequest{Path: s.path, IncludeStats: true})
		if !s.described(res, err, out) {
			return false
		}
		if len(out.GetPartitions()) == 0 || slices.ContainsFunc(out.GetPartitions(), lacksStats) {
			s.saw("a description is incomplete and is repeated")
			return false
		}
		return true
	})
	return out
}

// awaitChange waits until descriptions show a change that has succeeded. The newest YDB describes from a cache.
func (s *subject) awaitChange(what string, shown func(*Ydb_Topic.DescribeTopicResult) bool) {
	s.Helper()
	if shown(s.describe()) {
		return
	}
	s.await(what, func() bool { return shown(s.describe()) })
	s.saw("a description can predate a change that has succeeded")
}

// consumerStats returns the statistics of the consumer "c". It waits while a split hides them or the partition.
func (s *subject) consumerStats(partition int64) *Ydb_Topic.DescribeConsumerResult_PartitionConsumerStats {
	s.Helper()
	var stats *Ydb_Topic.DescribeConsumerResult_PartitionConsumerStats
	s.await("the statistics of the consumer", func() bool {
		s.Helper()
		out := new(Ydb_Topic.DescribeConsumerResult)
		res, err := s.topics.DescribeConsumer(s.ctx, &Ydb_Topic.DescribeConsumerRequest{Path: s.path, Consumer: "c", IncludeStats: true})
		if !s.described(res, err, out) {
			return false
		}
		for _, p := range out.GetPartitions() {
			if p.GetPartitionId() == partition {
				stats = p.GetPartitionConsumerStats()
			}
		}
		return stats != nil
	})
	return stats
}

// committed returns the offset of the consumer "c".
func (s *subject) committed(partition int64) int64 {
	s.Helper()
	return s.consumerStats(partition).GetCommittedOffset()
}
