package topictest

import "time"

// splitBalanceCases retell the scenarios of autoscaling_ut.cpp in which several clients share a split topic.
func splitBalanceCases() []retold {
	root := habits{names: []int64{0}}
	return []retold{
		{source: "PartitionSplit_ManySession_BeforeAutoscaleAwareSDK", local: true, run: func(s *subject) {
			s.createSplit()
			first := s.client(habits{legacy: true, names: []int64{0, 1, 2}, rootAt: 1})
			first.wantHeld(0, 1, 2)
			first.locked(func() { first.habits.rootAt = 0 })

			// The second client reads the parent again, which closes the children. It loses the parent for not committing.
			s.client(habits{legacy: true, names: []int64{0}}).wantHeld(0)
			first.wantHeld()
			first.wantHeld(0)
		}},
		{source: "PartitionSplit_ManySession_AutoscaleAwareSDK", local: true, run: func(s *subject) {
			s.createSplit()
			first := s.client(habits{})
			first.wantHeld(0, 1, 2)
			first.finish(0)
			s.wantOffsets(1)

			second := s.client(habits{})
			s.wantShares(s.path, []*client{first, second}, 1, 2) // The finished parent counts too.
			first.leave()
			second.wantHeld(0, 1, 2)
		}},
		{source: "PartitionSplit_ManySession_existed_AutoscaleAwareSDK", local: true, run: func(s *subject) {
			s.createScaling(1)
			common := s.client(habits{})
			naming := s.client(root)
			naming.wantHeld(0)

			// An uncommitted parent stays with its children, even against a session that names it.
			s.put(1, 0)
			s.forceSplit(0)
			common.wantHeld(0, 1, 2)
			common.finish(0)
			naming.wantHeld(0)
			common.wantHeld(1, 2)
		}},
		{source: "PartitionSplit_ManySessions_NoCommits_AutoscaleAwareSDK", since: 253, local: true, run: func(s *subject) {
			s.createSplit()
			first := s.client(habits{})
			first.wantHeld(0, 1, 2)
			second := s.client(habits{})
			s.pause(time.Second)
			first.leave()

			last := s.client(habits{rootAt: 1})
			s.pause(time.Second)
			second.leave()
			last.wantHeld(0, 1, 2)
		}},
		{source: "BalancingAfterSplit_sessionsWithPartition", since: 251, local: true, run: func(s *subject) {
			s.createSplit()
			parent := s.client(root)
			parent.want("the ended partitions", 1, func() any { return len(parent.children) })
			parent.finish(0)
			s.client(habits{names: []int64{1}}).wantHeld(1)
			s.client(habits{names: []int64{2}}).wantHeld(2)
			parent.wantHeld(0)
		}},
		{source: "ReBalancingAfterSplit_sessionsWithPartition", since: 251, local: true, run: func(s *subject) {
			s.createScaling(2)
			s.put(1, 0)
			s.forceSplit(0)
			s.client(habits{names: []int64{1}}).wantHeld(1)

			parent := s.client(root)
			parent.want("the ended partitions", 1, func() any { return len(parent.children) })
			parent.finish(0)
			s.wantOffsets(1)
			parent.leave()
			s.client(root).wantHeld(0)
		}},
	}
}

// balancingCases retell balancing_ut.cpp.
func balancingCases() []retold {
	return []retold{
		{source: "Balancing_OneTopic_TopicApi", run: func(s *subject) {
			s.createFixed(6)
			common := []*client{s.client(habits{})}
			s.wantShares(s.path, common, 6)
			common = append(common, s.client(habits{}))
			s.wantShares(s.path, common, 3, 3)

			// Named partitions are not shared, and two sessions that name the same one even out their loads.
			two := s.client(habits{names: []int64{0, 1}})
			two.wantHeld(0, 1)
			s.wantShares(s.path, common, 2, 2)
			one := s.client(habits{names: []int64{0}})
			s.pause(s.patience)
			s.needs(len(one.holds(s.path)) == 1, "balancing among sessions that name the same partition")
			two.wantHeld(1)

			one.leave()
			two.wantHeld(0, 1)
			two.leave()
			s.wantShares(s.path, common, 3, 3)
			common[1].leave()
			s.wantShares(s.path, common, 6, 0)
		}},
		{source: "Balancing_ManyTopics_TopicApi", run: func(s *subject) {
			other := *s
			other.path += "-other"
			other.createFixed(4)
			s.createFixed(6)

			var clients []*client
			for _, shares := range [][2][]int{{{6}, {4}}, {{3, 3}, {2, 2}}} {
				clients = append(clients, s.client(habits{also: other.path}))
				s.wantShares(s.path, clients, shares[0]...)
				s.wantShares(other.path, clients, shares[1]...)
			}
		}},
	}
}
