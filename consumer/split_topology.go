package consumer

import (
	"maps"
	"slices"

	"sqsgate/internal/ydb"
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

func topologyOf(d *ydb.Description) topology {
	t := make(topology, len(d.Partitions))
	for i := range d.Partitions {
		p := &d.Partitions[i]
		t[p.ID] = placement{
			active:    p.Active,
			parents:   p.Parents,
			start:     p.Start,
			end:       p.End,
			committed: p.Committed,
			reader:    p.Reader,
		}
	}
	return t
}

// frontier returns, in ascending order, the unfinished partitions whose ancestors are all finished. Only those
// may be committed: depending on its version, YDB rejects or holds a commit on any other, or commits the
// ancestors to their ends. A finished partition may still have an unfinished ancestor, because 24.4 does not check.
func (t topology) frontier() []int64 {
	unfinished := func(id int64) bool { return !t[id].finished() }
	var list []int64
	for id := range t {
		if unfinished(id) && !slices.ContainsFunc(t.ancestors(id), unfinished) {
			list = append(list, id)
		}
	}
	slices.Sort(list)
	return list
}

// raiseCommitted raises the committed offset of a partition, if the partition is known.
func (t topology) raiseCommitted(id, offset int64) {
	if p, known := t[id]; known && p.committed < offset {
		p.committed = offset
		t[id] = p
	}
}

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
		appeared := !known && before != nil
		p.isNew = old.isNew || appeared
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
	for id, o := range a.owners {
		// No commit session reports the offset if its confirmation was lost, or if another client has finished the partition.
		if committed := partitions[id].committed; committed > o.committed.Load() {
			o.noteCommitted(committed)
		}
	}
	partitions.merge(a.partitions)
	a.partitions = partitions
	a.children = partitions.children()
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
	p := a.partitions[partition]
	was := p.isNew
	p.isNew = false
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
	a.partitions.raiseCommitted(partition, offset)
	if a.partitions[partition].finished() {
		a.notify()
	}
}

// knows reports whether the topology has all these partitions and their splits.
func (a *assignment) knows(partitions []ydb.Partition) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	for i := range partitions {
		p, known := a.partitions[partitions[i].ID]
		becameInactive := p.active && !partitions[i].Active
		if !known || becameInactive {
			return false
		}
	}
	return true
}

// lacksSplit reports whether an owner has read to the end of a partition that is still described as active.
func (a *assignment) lacksSplit() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	for id, o := range a.owners {
		if o.ended.Load() && a.partitions[id].active {
			return true
		}
	}
	return false
}

// outdated reports whether the topology needs a refresh before a partition is served, because another
// gateway may have finished an ancestor. A refresh costs O(partitions), so it is not done for every partition.
func (a *assignment) outdated(partition int64) bool {
	return len(a.unfinishedAncestors(partition)) > 0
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

// unfinishedAncestors returns the unfinished ancestors of a partition and their owners. The owner is nil
// until the session has started it.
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
			found = !o.inherited.Load()
		} else {
			found = !a.partitions[id].finished()
		}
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
