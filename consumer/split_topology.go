package consumer

import (
	"maps"
	"slices"
)

// placement is the server's description of one partition and the consumer's position in it.
type placement struct {
	active    bool
	parents   []int64
	start     int64 // offset of the first retained message; a read session without a consumer reports 0
	end       int64 // offset after the last message
	committed int64
	reader    string // of its read session, as last described
	isNew     bool   // created after the session began, and not yet opened by this process
}

// finished reports whether the partition is closed for writes and all its messages are committed.
func (p placement) finished() bool { return !p.active && p.committed >= p.end }

// topology holds the partitions of a queue's topic, by ID.
type topology map[int64]placement

// ancestors returns the known partitions that a partition descends from by splits.
func (t topology) ancestors(id int64) []int64 {
	var list []int64
	next := t[id].parents
	for len(next) > 0 {
		parent := next[0]
		next = next[1:]
		if p, known := t[parent]; known && !slices.Contains(list, parent) {
			list = append(list, parent)
			next = append(slices.Clone(next), p.parents...)
		}
	}
	return list
}

// children maps each split partition to its children.
func (t topology) children() map[int64][]int64 {
	children := make(map[int64][]int64)
	for _, id := range slices.Sorted(maps.Keys(t)) {
		for _, parent := range t[id].parents {
			children[parent] = append(children[parent], id)
		}
	}
	return children
}

// merge combines t with an earlier topology. Refreshes may complete out of order, but the state of a
// partition never goes back.
func (t topology) merge(before topology) {
	for id, p := range t {
		old, known := before[id]
		p.isNew = old.isNew || !known && before != nil
		t[id] = p
	}
	for id, old := range before {
		p, known := t[id]
		if !known {
			t[id] = old
			continue
		}
		p.active = p.active && old.active
		p.end, p.committed = max(p.end, old.end), max(p.committed, old.committed)
		t[id] = p
	}
}

// update merges a new description of the topic into the assignment, which keeps it.
func (a *assignment) update(partitions topology) {
	a.mu.Lock()
	defer a.mu.Unlock()
	partitions.merge(a.partitions)
	a.partitions, a.children = partitions, partitions.children()
	a.notify()
}

// lookup returns a partition as last described, and its owner, or nil if it has none in this process.
func (a *assignment) lookup(partition int64) (p placement, o *owner, known bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	p, known = a.partitions[partition]
	return p, a.owners[partition], known
}

// end returns the offset after the last message of a partition, as last described.
func (a *assignment) end(partition int64) int64 {
	p, _, _ := a.lookup(partition)
	return p.end
}

// takeNew reports, once, whether a partition was created during the session.
func (a *assignment) takeNew(partition int64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	p, known := a.partitions[partition]
	if !known {
		return a.partitions != nil // the read session reported it before any refresh did
	}
	was := p.isNew
	p.isNew = false
	a.partitions[partition] = p
	return was
}

// noteEnd raises the known end offset of a partition.
func (a *assignment) noteEnd(partition, end int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if p, known := a.partitions[partition]; known && p.end < end {
		p.end = end
		a.partitions[partition] = p
	}
}

// outdated reports whether the topology needs a refresh before a partition is served: the partition
// is unknown, or an ancestor may have finished. A refresh costs O(partitions), so it is not done for
// every partition.
func (a *assignment) outdated(partition int64) bool {
	_, _, known := a.lookup(partition)
	return !known || len(a.unfinishedAncestors(partition)) > 0
}

// ancestors returns the known ancestors of a partition.
func (a *assignment) ancestors(partition int64) []int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.partitions.ancestors(partition)
}

// finished returns the finished partitions.
func (a *assignment) finished() (list []int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for id, p := range a.partitions {
		if p.finished() {
			list = append(list, id)
		}
	}
	return list
}

// parents returns the known parents of a partition.
func (a *assignment) parents(partition int64) (parents []int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, p := range a.partitions[partition].parents {
		if _, known := a.partitions[p]; known {
			parents = append(parents, p)
		}
	}
	return parents
}

// ancestorsFinished reports whether the server knows that all ancestors of a partition are
// finished.
func (a *assignment) ancestorsFinished(partition int64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return !slices.ContainsFunc(a.partitions.ancestors(partition), func(id int64) bool {
		p, o := a.partitions[id], a.owners[id]
		return !p.finished() && (p.active || o == nil || o.committed.Load() < p.end)
	})
}

// unfinishedAncestors returns the unfinished ancestors of a partition and their owners. The owner is nil
// if this process does not serve the ancestor.
func (a *assignment) unfinishedAncestors(partition int64) map[int64]*owner {
	a.mu.Lock()
	defer a.mu.Unlock()
	unfinished := make(map[int64]*owner)
	for _, id := range a.partitions.ancestors(partition) {
		if !a.partitions[id].finished() {
			unfinished[id] = a.owners[id]
		}
	}
	return unfinished
}

// descendants returns the owners of a partition's descendants.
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
		if seen[id] = true; !visit(id) {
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
		o := a.owners[id]
		found = o == nil && !a.partitions[id].finished() || o != nil && !o.inherited.Load()
		return !found
	})
	return found
}

// partitionCounts counts the queue's active, closed and split partitions. known is false until the
// topic has been described.
func (a *assignment) partitionCounts() (active, closed, split int, known bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, p := range a.partitions {
		if p.active {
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

// waitsForParent reports whether a partition has a parent that is neither finished nor served here.
// a.mu is held.
func (a *assignment) waitsForParent(id int64) bool {
	for _, parent := range a.partitions[id].parents {
		p, known := a.partitions[parent]
		o := a.owners[parent]
		if known && !p.finished() && o == nil {
			return true
		}
	}
	return false
}
