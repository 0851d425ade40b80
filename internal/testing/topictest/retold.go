package topictest

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

// quiet is how long a state must last to count as settled.
const quiet = 200 * time.Millisecond

// version is a version of YDB, such as 251 for 25.1. The zero value is an unknown version.
type version int

// controller does what YDB's own tests do through its internals. *topicd.Control implements it.
type controller interface {
	Split(path string, partition int64) error
	RestartBalancer(path, consumer string) error
}

// retold is a scenario of YDB's own tests, in ydb/core/persqueue/ut/ut_with_sdk. topicd/SKIPPED.md lists the others.
type retold struct {
	source string  // the name of YDB's test
	since  version // the oldest version that behaves so; 0 = all
	local  bool    // it needs a controller, or settings that only topicd has
	run    func(s *subject)
}

// retoldCases returns the scenarios, named after the file and the test that they retell.
func retoldCases() (all []retold) {
	for _, file := range []struct {
		name  string
		cases []retold
	}{
		{"autoscaling_ut", slices.Concat(splitReadCases(), splitBalanceCases(), splitSettingCases())},
		{"commitoffset_ut", slices.Concat(commitOffsetCases(), sessionCommitCases())},
		{"balancing_ut", balancingCases()},
		{"topic_ut", topicCases()},
		{"describe_ut", describeCases()},
	} {
		for _, c := range file.cases {
			c.source = file.name + " " + c.source
			all = append(all, c)
		}
	}
	return all
}

// retoldTests returns the scenarios that any cluster can run.
func retoldTests() (tests []behaviour) {
	for _, c := range retoldCases() {
		if !c.local {
			tests = append(tests, behaviour{c.source, c.run})
		}
	}
	return tests
}

// needs ends a scenario if the server lacks a feature of newer versions. That is a failure if the version is known.
func (s *subject) needs(present bool, feature string) {
	s.Helper()
	switch {
	case present:
	case s.version == 0:
		s.notTried("the server lacks " + feature)
	default:
		s.Fatalf("the server lacks %s", feature)
	}
}

// pause lets time pass.
func (s *subject) pause(d time.Duration) {
	select {
	case <-time.After(d):
	case <-s.ctx.Done():
	}
}

// settles waits until a value is printed like want, and stays so for a moment.
func (s *subject) settles(what string, want any, value func() any) {
	s.Helper()
	deadline, _ := s.ctx.Deadline()
	for before := ""; ; s.pause(quiet) {
		got := fmt.Sprint(value())
		if got == before && got == fmt.Sprint(want) {
			return
		}
		if time.Until(deadline) < 10*quiet {
			s.Fatalf("%s: got %s, want %v", what, got, want)
		}
		before = got
	}
}

// createFixed creates a topic without auto-partitioning.
func (s *subject) createFixed(partitions int64) {
	s.Helper()
	s.create(func(r *Ydb_Topic.CreateTopicRequest) { r.PartitioningSettings.MinActivePartitions = partitions })
}

// createScaling creates an auto-partitioned topic that the load of a test does not split.
func (s *subject) createScaling(partitions int64) {
	s.Helper()
	s.create(func(r *Ydb_Topic.CreateTopicRequest) { r.PartitioningSettings = scaling(partitions, 100) })
}

// createTree creates five partitions of three messages each. 0 has the children 1 and 2, and 1 has 3 and 4.
func (s *subject) createTree() {
	s.Helper()
	s.createScaling(1)
	s.put(3, 0)
	s.forceSplit(0)
	s.put(3, 1, 2)
	s.forceSplit(1)
	s.put(3, 3, 4)
}

// createSplit creates partition 0 with one message, and its empty children 1 and 2.
func (s *subject) createSplit() {
	s.Helper()
	s.createScaling(1)
	s.put(1, 0)
	s.forceSplit(0)
}

func (s *subject) forceSplit(partition int64) {
	s.Helper()
	if err := s.controller.Split(s.path, partition); err != nil {
		s.Fatal(err)
	}
}

// put writes n small messages to each of the partitions.
func (s *subject) put(n int, partitions ...int64) {
	s.Helper()
	for _, partition := range partitions {
		s.putSized(partition, n, 4)
	}
}

// putSized writes n messages to a partition, with a dedicated producer. Their size is a multiple of four bytes.
func (s *subject) putSized(partition int64, n, size int) {
	s.Helper()
	msgs := make([]*outgoing, n)
	for i := range msgs {
		msgs[i] = msg(int64(i+1), strings.Repeat("data", size/4))
	}
	s.mustOpen(toPartition(rand.Text(), partition)).write(msgs...)
}

// produce writes one message in a session that names no partition, and returns the partition that the server chose.
func (s *subject) produce(producer string, seqNo int64) (partition int64) {
	s.Helper()
	w := s.mustOpen(func(i *writeInit) {
		i.ProducerId = producer
		i.Partitioning = &Ydb_Topic.StreamWriteMessage_InitRequest_MessageGroupId{MessageGroupId: producer}
	})
	w.write(msg(seqNo, "x"))
	return w.init.GetPartitionId()
}

// tryOffset calls CommitOffset, and reports whether it succeeded.
func (s *subject) tryOffset(partition, offset int64, session string) bool {
	s.Helper()
	res, err := s.topics.CommitOffset(s.ctx, &Ydb_Topic.CommitOffsetRequest{
		Path: s.path, Consumer: "c", PartitionId: partition, Offset: offset, ReadSessionId: session,
	})
	if err != nil {
		s.Fatal(err)
	}
	return res.GetOperation().GetStatus() == Ydb.StatusIds_SUCCESS
}

// accepts checks that CommitOffset succeeds, and which offsets the first partitions then have.
func (s *subject) accepts(partition, offset int64, session string, then ...int64) {
	s.Helper()
	if !s.tryOffset(partition, offset, session) {
		s.Fatalf("offset %d of partition %d is rejected", offset, partition)
	}
	s.wantOffsets(then...)
}

// rejects checks that CommitOffset fails, and which offsets the first partitions then have.
func (s *subject) rejects(partition, offset int64, session string, then ...int64) {
	s.Helper()
	if s.tryOffset(partition, offset, session) {
		s.Fatalf("offset %d of partition %d is accepted", offset, partition)
	}
	s.wantOffsets(then...)
}

// wantOffsets waits for the committed offsets of the first partitions.
func (s *subject) wantOffsets(want ...int64) {
	s.Helper()
	s.settles("the committed offsets", want, func() any {
		got := make([]int64, len(want))
		for partition := range got {
			got[partition] = s.committed(int64(partition))
		}
		return got
	})
}
