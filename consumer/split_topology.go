package consumer

import (
	"maps"
	"slices"

	"sqsgate/consumer/internal/topology"
	"sqsgate/internal/ydb"
)

func topologyOf(d *ydb.Description) topology.Map {
	t := make(topology.Map, len(d.Partitions))
	for i := range d.Partitions {
		p := &d.Partitions[i]
		t[p.ID] = topology.Partition{
			Active:    p.Active,
			Parents:   p.Parents,
			Keys:      topology.KeyRange{From: string(p.From), To: string(p.To)},
			Start:     p.Start,
			End:       p.End,
			Committed: p.Committed,
			Reader:    p.Reader,
		}
	}
	return t
}

// update merges a newly fetched partition list into the assignment, which takes ownership of the map.
func (a *assignment) update(partitions topology.Map) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for id, o := range a.owners {
		// Adopt the server's committed offset if it is higher. The committer misses an offset if the server's confirmation
		// was lost, or if another client has committed the partition to its end.
		if committed := partitions[id].Committed; committed > o.status().committed {
			o.noteCommitted(committed)
		}
	}
	partitions.Merge(a.partitions)
	a.partitions = partitions
	a.children = partitions.Children()
	a.notify()
}

// lookup returns a partition as last described, and its owner, or nil if it has none in this process.
func (a *assignment) lookup(partition int64) (p topology.Partition, o *owner, known bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	p, known = a.partitions[partition]
	return p, a.owners[partition], known
}

func (a *assignment) partitionIDs() []int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Collect(maps.Keys(a.partitions))
}

// takeNew returns true, once, for a partition that was created while this process served the queue.
func (a *assignment) takeNew(partition int64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	p := a.partitions[partition]
	was := p.IsNew
	p.IsNew = false
	a.partitions[partition] = p
	return was
}

// noteCommitted records a committed offset that the server has reported.
func (a *assignment) noteCommitted(partition, offset int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if o := a.owners[partition]; o != nil {
		o.noteCommitted(offset)
	}
	a.partitions.RaiseCommitted(partition, offset)
	if a.partitions[partition].Finished() {
		a.notify()
	}
}

// knows reports whether the topology has all these partitions and their splits.
func (a *assignment) knows(partitions []ydb.Partition) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	for i := range partitions {
		p, known := a.partitions[partitions[i].ID]
		becameInactive := p.Active && !partitions[i].Active
		if !known || becameInactive {
			return false
		}
	}
	return true
}

// lacksSplit reports whether a read has revealed a split that the cached partition list does not show yet.
func (a *assignment) lacksSplit() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	for id, o := range a.owners {
		if o.status().ended && a.partitions[id].Active {
			return true
		}
	}
	return false
}

func (a *assignment) parents(partition int64) (parents []int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, p := range a.partitions[partition].Parents {
		if _, known := a.partitions[p]; known {
			parents = append(parents, p)
		}
	}
	return parents
}

// unfinishedAncestors returns a partition's ancestors that have uncommitted messages, with their owners. The owner is nil
// until the session has started it.
func (a *assignment) unfinishedAncestors(partition int64) map[int64]*owner {
	a.mu.Lock()
	defer a.mu.Unlock()
	unfinished := make(map[int64]*owner)
	for _, id := range a.partitions.Ancestors(partition) {
		if !a.partitions[id].Finished() {
			unfinished[id] = a.owners[id]
		}
	}
	return unfinished
}

// finishedUnserved returns the partitions that have split, are fully committed and have no owner.
func (a *assignment) finishedUnserved() (list []int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for id, p := range a.partitions {
		if p.Finished() && a.owners[id] == nil {
			list = append(list, id)
		}
	}
	return list
}

func (a *assignment) descendants(partition int64) []*owner {
	a.mu.Lock()
	defer a.mu.Unlock()
	var list []*owner
	a.eachDescendant(partition, func(id int64) bool {
		if o := a.owners[id]; o != nil {
			list = append(list, o)
		}
		return true
	})
	sortOwners(list)
	return list
}

// eachDescendant calls visit for each descendant of a partition until it returns false. a.mu is held.
func (a *assignment) eachDescendant(partition int64, visit func(id int64) bool) {
	seen := make(map[int64]bool) // a partition with two parents is reached twice
	next := slices.Clone(a.children[partition])
	for len(next) > 0 {
		id := next[len(next)-1]
		next = next[:len(next)-1]
		if seen[id] {
			continue
		}
		seen[id] = true
		if !visit(id) {
			return
		}
		next = append(next, a.children[id]...)
	}
}

// journalNeeded reports whether a descendant of a partition may still need its journal records.
func (a *assignment) journalNeeded(partition int64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	found := false
	a.eachDescendant(partition, func(id int64) bool {
		if o := a.owners[id]; o != nil {
			s := o.status()
			found = !s.inherited || slices.Contains(s.keySources, partition)
		} else {
			found = !a.partitions[id].Finished()
		}
		return !found
	})
	return found
}

// pinsJournal reports whether a partition that has split and drained must keep its journal records, because a descendant
// needs its deduplication keys. Unlike journalNeeded, it ignores a descendant that will get the keys from another
// partition, because that can take as long as draining a backlog.
func (a *assignment) pinsJournal(partition int64) bool {
	behindBacklog := len(a.unfinishedAncestors(partition)) > 0

	a.mu.Lock()
	defer a.mu.Unlock()
	onlyPassesKeysOn := behindBacklog && a.partitions[partition].End == 0
	return a.neededBelow(partition, partition, onlyPassesKeysOn)
}

// neededBelow reports whether a descendant of parent needs the records of ancestor. covered means that a partition between
// the two already has the ancestor's deduplication keys, so descendants that still wait can inherit from it. mu is held.
func (a *assignment) neededBelow(ancestor, parent int64, covered bool) bool {
	return slices.ContainsFunc(a.children[parent], func(child int64) bool {
		var s status
		waits := !a.partitions[child].Finished()
		if o := a.owners[child]; o != nil {
			s = o.status()
			waits = !s.inherited
		}

		if (waits && !covered) || slices.Contains(s.keySources, ancestor) {
			return true
		}
		return a.neededBelow(ancestor, child, covered || s.inherited)
	})
}

// partitionCounts counts the queue's active, closed and split partitions. known is false until the
// topic has been described.
func (a *assignment) partitionCounts() (active, closed, split int, known bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, p := range a.partitions {
		if p.Active {
			active++
		} else {
			closed++
		}
	}
	for id := range a.children {
		if _, known := a.partitions[id]; known {
			split++
		}
	}
	return active, closed, split, a.partitions != nil
}
