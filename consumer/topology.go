package consumer

import (
	"context"
	"maps"
	"slices"
)

// placement is what the server says of one partition and the queue's consumer.
type placement struct {
	active    bool
	parents   []int64
	end       int64 // behind the last message
	committed int64
	reader    string // of its read session, as last described
	isNew     bool   // it was not there when the session began, and has not been opened here
}

// finished: the partition gets no more messages and all it had are done.
func (p placement) finished() bool { return !p.active && p.committed >= p.end }

// topology is the partitions of a queue's topic, by id.
type topology map[int64]placement

// ancestors are the known partitions that one came from by splits.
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

// children are the partitions that each came from by a split.
func (t topology) children() map[int64][]int64 {
	children := make(map[int64][]int64)
	for _, id := range slices.Sorted(maps.Keys(t)) {
		for _, parent := range t[id].parents {
			children[parent] = append(children[parent], id)
		}
	}
	return children
}

// merge adds what was known before. Looks may end in another order than they
// began, but nothing of a partition ever goes back.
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

// learn takes over what the server says of the topic at present.
func (p *parts) learn(ctx context.Context) error {
	partitions, err := p.remote.describe(ctx)
	if err != nil {
		return err
	}
	p.watermarks.expect(partitions)
	a := p.assignment
	a.mu.Lock()
	defer a.mu.Unlock()
	for id, placed := range partitions {
		if _, known := a.partitions[id]; !known && (placed.end == 0 || !p.spec.FIFO) {
			p.window.loaded[id] = true
		}
	}
	partitions.merge(a.partitions)
	a.partitions, a.children = partitions, partitions.children()
	a.notify()
	return nil
}

// end is the offset behind the last message of a partition, as last described.
func (a *assignment) end(partition int64) int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.partitions[partition].end
}

// lacksPartitionSession reports whether the server has not given the read session a partition that
// is unfinished. a.mu is held.
func (a *assignment) lacksPartitionSession() bool {
	for id, p := range a.partitions {
		if o := a.owners[id]; !p.finished() && (o == nil || o.partitionSession.Load() == noSession) {
			return true
		}
	}
	return false
}

// takeNew reports, once, whether a partition has come into being during the session.
func (a *assignment) takeNew(partition int64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	p, known := a.partitions[partition]
	if !known {
		return a.partitions != nil // the read session has told of it first
	}
	was := p.isNew
	p.isNew = false
	a.partitions[partition] = p
	return was
}

// noteEnd notes how far a partition goes at least. a.mu is held.
func (a *assignment) noteEnd(partition, end int64) {
	if p, known := a.partitions[partition]; known && p.end < end {
		p.end = end
		a.partitions[partition] = p
	}
}

// outdated reports whether what is known of the topic may not be enough to serve a partition: it
// is newer, or an ancestor may be finished by now. What a look costs grows with the number of
// partitions, so that not each of them takes one.
func (a *assignment) outdated(partition int64) bool {
	a.mu.Lock()
	_, known := a.partitions[partition]
	a.mu.Unlock()
	return !known || len(a.livingAncestors(partition)) > 0
}

// parents are the known partitions that one came from by a split.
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

// livingAncestors are the ancestors of a partition that are not finished, with
// their owners; nil stands for one that is not served here (yet).
func (a *assignment) livingAncestors(partition int64) map[int64]*owner {
	a.mu.Lock()
	defer a.mu.Unlock()
	living := make(map[int64]*owner)
	for _, id := range a.partitions.ancestors(partition) {
		if !a.partitions[id].finished() {
			living[id] = a.owners[id]
		}
	}
	return living
}

// descendants lists the owners of the partitions that came from one by splits.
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

// eachDescendant visits the partitions that came from one by splits, until visit says that
// it is enough. a.mu is held.
func (a *assignment) eachDescendant(partition int64, visit func(id int64) bool) {
	seen := make(map[int64]bool) // one that came from two partitions is met twice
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

// awaited reports whether a descendant of a partition may still need what its journal says.
func (a *assignment) awaited(partition int64) bool {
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

// family counts the known partitions of the queue: those that are active, those that are
// not, and those that have children. Not known: the topic has not been described yet.
func (a *assignment) family() (active, closed, split int, known bool) {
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

// adoptable: this process is the queue's home and the partition not finished. Without homes: every
// parent is done with, or served here, and one is served here that is not finished; the children
// of finished parents go to any session. a.mu is held.
func (a *assignment) adoptable(id int64) bool {
	if a.mandate.atHome() {
		return !a.partitions[id].finished()
	}
	ours := false
	for _, parent := range a.partitions[id].parents {
		o := a.owners[parent]
		p, known := a.partitions[parent]
		switch {
		case !known || p.finished():
		case o != nil:
			ours = true
		default:
			return false
		}
	}
	return ours
}

// orphans takes out the owners of adopted children none of whose parents is
// served here any more: the claim to them has gone with the parent, and its
// next owner adopts them. a.mu is held.
func (a *assignment) orphans() []*owner {
	var list []*owner
	for again := true; again; {
		again = false
		for id, o := range a.owners {
			hasParent := slices.ContainsFunc(a.partitions[id].parents, func(p int64) bool { return a.owners[p] != nil })
			if o.partitionSession.Load() == noSession && !hasParent {
				delete(a.owners, id)
				a.view = nil
				list = append(list, o)
				again = true
			}
		}
	}
	sortOwners(list)
	return list
}

// waitsForParent: a parent of the partition is neither finished nor served here, so the
// partition's turn has not come. a.mu is held.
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
