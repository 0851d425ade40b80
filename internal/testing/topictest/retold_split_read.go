package topictest

import (
	"bytes"
	"time"
)

// splitReadCases retell the scenarios of autoscaling_ut.cpp in which one client reads across splits.
func splitReadCases() []retold {
	// A legacy client gets a partition's children only by committing.
	legacy := habits{legacy: true, commits: true}
	return []retold{
		{source: "Simple_BeforeAutoscaleAwareSDK", run: readsTwoProducers(legacy)},
		{source: "Simple_AutoscaleAwareSDK", run: readsTwoProducers(habits{})},
		{source: "ReadingAfterSplitTest_BeforeAutoscaleAwareSDK", local: true, run: readsThreeGenerations(legacy)},
		{source: "ReadingAfterSplitTest_AutoscaleAwareSDK", local: true, run: readsThreeGenerations(habits{})},
		{source: "ReadingAfterSplitTest_AutoscaleAwareSDK_AutoCommit", local: true, run: readsThreeGenerations(habits{commits: true})},
		{source: "ReadingAfterSplitTest_PreferedPartition_BeforeAutoscaleAwareSDK", local: true, run: readsOnlyNamedChild(true)},
		{source: "ReadingAfterSplitTest_PreferedPartition_AutoscaleAwareSDK", local: true, run: readsOnlyNamedChild(false)},
		{source: "PartitionSplit_PreferedPartition_BeforeAutoscaleAwareSDK", local: true, run: producersCrossSplit(legacy)},
		{source: "PartitionSplit_PreferedPartition_AutoscaleAwareSDK", local: true, run: producersCrossSplit(habits{})},
		{source: "PartitionSplit_ReadEmptyPartitions_BeforeAutoscaleAwareSDK", local: true, run: passesEmptyParent(habits{legacy: true})},
		{source: "PartitionSplit_ReadEmptyPartitions_AutoscaleAwareSDK", local: true, run: passesEmptyParent(habits{})},
		{source: "ReadFromTimestamp_BeforeAutoscaleAwareSDK", local: true, run: passesOldParent(habits{legacy: true})},
		{source: "ReadFromTimestamp_AutoscaleAwareSDK", local: true, run: passesOldParent(habits{})},
		{source: "PartitionSplit_BeforeAutoscaleAwareSDK", local: true, run: func(s *subject) {
			c, child := s.readDuringSplit(habits{legacy: true})
			c.wantHeld(0)
			c.finish(0)
			c.wantHeld(0, 1, 2)
			c.wantReceived(seqNos{0: {1}, child: {2}})
		}},
		{source: "PartitionSplit_AutoscaleAwareSDK", local: true, run: func(s *subject) {
			c, child := s.readDuringSplit(habits{})
			c.wantReceived(seqNos{0: {1}, child: {2}})
			c.want("the ended partitions and their children", "map[0:[1 2]]", func() any { return c.children })
		}},
		{source: "PartitionSplit_ReadNotEmptyPartitions_BeforeAutoscaleAwareSDK", local: true, run: func(s *subject) {
			c, _ := s.readDuringSplit(habits{legacy: true})
			c.want("the starts of an uncommitted parent", "[0@0 0@0 0@0]", func() any { return c.starts })
			c.locked(func() { c.habits.rootAt = 1 })
			c.wantHeld(0, 1, 2)
			s.wantOffsets(0)
		}},
		{source: "PartitionSplit_ReadNotEmptyPartitions_AutoscaleAwareSDK", local: true, run: func(s *subject) {
			c, _ := s.readDuringSplit(habits{})
			c.wantHeld(0, 1, 2)
			s.wantOffsets(0)
		}},
		{source: "OrderOfChildrenPartitions_Topic", since: 253, local: true, run: childrenAreInKeyOrder},
	}
}

func readsTwoProducers(h habits) func(*subject) {
	return func(s *subject) {
		s.createScaling(1)
		c := s.client(h)
		s.producer("a").write(msg(7, "x"))
		s.producer("b").write(msg(4, "x"))
		c.wantReceived(seqNos{0: {7, 4}})
	}
}

// followSplits lets one producer write to partition 0, to a child and to a grandchild.
func (s *subject) followSplits() (child, grandchild int64) {
	s.createScaling(1)
	s.produce("a", 1)
	s.forceSplit(0)
	child = s.produce("a", 2)
	s.forceSplit(child)
	return child, s.produce("a", 4)
}

func readsThreeGenerations(h habits) func(*subject) {
	return func(s *subject) {
		child, grandchild := s.followSplits()
		s.client(h).wantReceived(seqNos{0: {1}, child: {2}, grandchild: {4}})
	}
}

func readsOnlyNamedChild(legacy bool) func(*subject) {
	return func(s *subject) {
		child, _ := s.followSplits()
		s.client(habits{legacy: legacy, names: []int64{child}}).wantReceived(seqNos{child: {2}})
	}
}

// readDuringSplit starts a client. A producer then writes to partition 0, and after its split to a child.
func (s *subject) readDuringSplit(h habits) (c *client, child int64) {
	s.createScaling(1)
	c = s.client(h)
	c.wantHeld(0)
	s.produce("a", 1)
	s.forceSplit(0)
	return c, s.produce("a", 2)
}

// producersCrossSplit checks that a child knows the sequence numbers of its parent, which accepts no more writes.
func producersCrossSplit(h habits) func(*subject) {
	return func(s *subject) {
		s.createScaling(1)
		c := s.client(h)
		s.produce("free", 5)
		fixed := s.producer("fixed")
		fixed.write(msg(1, "x"))
		s.forceSplit(0)

		fixed.request(1, msg(2, "x"))
		s.wantInactive("a write to a split partition", fixed.recv().GetStatus())
		s.produce("free", 5)
		child := s.produce("free", 6)
		sibling := 3 - child
		s.mustOpen(toPartition("", sibling)).write(msg(1, "x"))
		c.wantReceived(seqNos{0: {5, 1}, child: {6}, sibling: {1}})
	}
}

func passesEmptyParent(h habits) func(*subject) {
	return func(s *subject) {
		s.createScaling(1)
		c := s.client(h)
		c.wantHeld(0)
		s.forceSplit(0)
		c.wantHeld(0, 1, 2)
	}
}

// passesOldParent checks that a parent whose messages exceed max_lag does not hold back its children.
func passesOldParent(h habits) func(*subject) {
	return func(s *subject) {
		s.createSplit()
		s.pause(10 * time.Second)
		s.put(1, 2)
		h.maxLag = 5 * time.Second
		s.client(h).wantReceived(seqNos{2: {1}})
	}
}

func childrenAreInKeyOrder(s *subject) {
	const roots = 8
	s.createScaling(roots)
	c := s.client(habits{commits: true})
	for partition := range int64(roots) {
		s.put(2, partition)
		s.forceSplit(partition)
	}
	c.want("the number of ended partitions", roots, func() any { return len(c.children) })
	c.leave()

	s.settles("the number of partitions", 3*roots, func() any { return len(s.describe().GetPartitions()) })
	partitions := s.describe().GetPartitions()
	for parent, ids := range c.children {
		if len(ids) != 2 || !bytes.Equal(partitions[ids[0]].GetKeyRange().GetToBound(), partitions[ids[1]].GetKeyRange().GetFromBound()) {
			s.Errorf("the children %v of partition %d are not a lower and an upper half", ids, parent)
		}
	}
}
