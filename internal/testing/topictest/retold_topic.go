package topictest

import (
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

// topicCases retell topic_ut.cpp.
func topicCases() []retold {
	oddNames := []string{"", "//", "..", "||", `\\`, "%%", "{{", "@@", "::"}
	return []retold{
		{source: "DescribeConsumer", since: 251, run: describesCommittedLag},
		{source: "ReadWithBadTopic", since: 253, local: true, run: func(s *subject) {
			for _, path := range oddNames {
				s.wantReadRejected(path, "c")
			}
		}},
		{source: "ReadWithBadConsumer", since: 253, local: true, run: func(s *subject) {
			s.createFixed(1)
			for _, consumer := range oddNames {
				s.wantReadRejected(s.path, consumer)
			}
		}},
		{source: "Read_WithConsumer_WithBadPartitions", since: 253, local: true, run: func(s *subject) {
			s.createFixed(1)
			s.wantReadRejected(s.path, "c", 0, 70, 90)
		}},
		{source: "Read_WithoutConsumer_WithBadPartitions", since: 253, local: true, run: func(s *subject) {
			s.createFixed(1)
			s.wantReadRejected(s.path, "", 0, 70, 90)
		}},
		{source: "WithPartitionMaxInFlightBytesSetting", since: 261, run: func(s *subject) {
			c := s.reachInFlightLimit(1)
			c.finish(0)
			c.wantCounts(5)
		}},
		{source: "WithPartitionMaxInFlightBytesSetting_ManyPartitions", since: 261, run: func(s *subject) {
			c := s.reachInFlightLimit(3)
			s.put(2, 1, 2)
			c.wantCounts(4, 2, 2)
			c.finish(0, 1, 2)
			c.wantCounts(5, 2, 2)
		}},
	}
}

func (s *subject) wantReadRejected(path, consumer string, partitions ...int64) {
	s.Helper()
	_, m := s.tryRead(&Ydb_Topic.StreamReadMessage_InitRequest{
		Consumer: consumer, TopicsReadSettings: []*Ydb_Topic.StreamReadMessage_InitRequest_TopicReadSettings{{Path: path, PartitionIds: partitions}},
	})
	if m.GetStatus() == Ydb.StatusIds_SUCCESS {
		s.Errorf("the consumer %q may read the partitions %v of %q", consumer, partitions, path)
	}
}

// reachInFlightLimit returns a client that has received four messages of partition 0, and whose limit holds back a fifth.
func (s *subject) reachInFlightLimit(partitions int64) *client {
	s.Helper()
	s.createFixed(partitions)
	s.putSized(0, 4, 500)
	c := s.client(habits{limit: 4 * 500})
	c.wantCounts(4)

	s.put(1, 0)
	s.pause(s.patience)
	var received int
	c.locked(func() { received = len(c.received[0]) })
	s.needs(received == 4, "partition_max_in_flight_bytes")
	return c
}

// describesCommittedLag checks that the lag is the age of the first uncommitted message, whatever was read.
func describesCommittedLag(s *subject) {
	const gap = 2 * time.Second
	lag := func() time.Duration { return s.consumerStats(0).GetMaxCommittedTimeLag().AsDuration() }
	s.createFixed(1)
	if got := lag(); got != 0 {
		s.Errorf("an empty partition has a lag of %v", got)
	}

	s.put(1, 0)
	s.pause(gap)
	beforeSecond := time.Now()
	s.put(1, 0)
	afterSecond := time.Now()
	s.pause(gap)
	s.needs(lag() > 0, "max_committed_time_lag")
	if got := lag(); got < 2*gap-time.Second {
		s.Errorf("the first message has a lag of %v, want about %v", got, 2*gap)
	}

	s.accepts(0, 1, noSession, 1)
	s.client(habits{}).wantCounts(1)
	s.settles("the lag is the age of the second message", true, func() any {
		least := time.Since(afterSecond) - time.Second
		got := lag()
		return got >= least && got <= time.Since(beforeSecond)+time.Second
	})
}

// describeCases retell describe_ut.cpp. They need blobs of 1 MiB, instead of a cluster's 8 MiB.
func describeCases() []retold {
	offsets := func(s *subject) *Ydb_Topic.OffsetsRange {
		return s.describe().GetPartitions()[0].GetPartitionStats().GetPartitionOffsets()
	}
	wantAll := func(s *subject, end int64) {
		s.pause(3 * time.Second) // A cluster compacts its blobs meanwhile.
		if got := offsets(s); got.GetStart() != 0 || got.GetEnd() != end {
			s.Errorf("the offsets are %v, want 0 to %d", got, end)
		}
	}
	blobsBetweenSmallMessages := func(s *subject, blobs int) {
		s.put(50, 0)
		for range blobs {
			s.putSized(0, 1, 1<<20)
		}
		s.put(50, 0)
	}
	return []retold{
		{source: "BasicStartOffset", run: func(s *subject) {
			s.createFixed(1)
			s.put(20, 0)
			wantAll(s, 20)
		}},
		{source: "CompactionPreserveStartOffset", since: 253, local: true, run: func(s *subject) {
			s.createFixed(1)
			blobsBetweenSmallMessages(s, 2)
			wantAll(s, 102)
		}},
		{source: "RetentionChangesStartOffset", since: 253, local: true, run: func(s *subject) {
			s.createFixed(1)
			if s.tryAlter(&Ydb_Topic.AlterTopicRequest{SetRetentionStorageMb: new(int64(1))}) != Ydb.StatusIds_SUCCESS {
				s.notTried("the server does not allow a storage limit of 1 MiB")
			}
			blobsBetweenSmallMessages(s, 3)
			s.settles("the partition starts among the large messages", true, func() any {
				got := offsets(s)
				return got.GetStart() >= 50 && got.GetStart() < 53 && got.GetEnd() == 103
			})
		}},
	}
}
