package consumer

import (
	"bytes"
	"slices"

	"sqsgate/consumer/lease"
)

// After a FIFO partition is split, a message in a child must wait until no ancestor has a message
// of its group left. Checking only the parent is not enough, because an empty parent may finish
// before its own parent. So a child holds all groups until every ancestor is fully loaded and has
// listed its remaining groups. It then frees each group when the ancestors report it drained.
//
// The child journals none of this: a restarted child asks again, and a restarted ancestor reports
// again. An ancestor reports only state that is durable in its own journal.

// ancestors maps each ancestor that was unfinished when the epoch began to its remaining groups,
// or to nil if it has not reported yet.
type ancestors map[int64]map[lease.Hash]struct{}

// groups returns the union of the ancestors' groups, or false if one has not reported yet.
func (e ancestors) groups() ([]lease.Hash, bool) {
	var list []lease.Hash
	for _, has := range e {
		if has == nil {
			return nil, false
		}
		for g := range has {
			list = append(list, g)
		}
	}
	slices.SortFunc(list, func(a, b lease.Hash) int { return bytes.Compare(a[:], b[:]) })
	return slices.Compact(list), true
}

// has reports whether one of the ancestors has the group.
func (e ancestors) has(g lease.Hash) bool {
	for _, has := range e {
		if _, yes := has[g]; yes {
			return true
		}
	}
	return false
}

// asked is a response to a child that is sent once the state behind it is durable.
type asked struct {
	child  *owner
	groups []lease.Hash
}

// holdForAncestors makes a new epoch of a child wait for its ancestors.
func (ep *epoch) holdForAncestors() {
	if !ep.spec.FIFO {
		return
	}
	unfinished := ep.assignment.unfinishedAncestors(ep.owner.partition)
	if len(unfinished) == 0 {
		return
	}
	ep.input(ep.now(), lease.Input{Kind: lease.Hold})
	ep.ancestors = make(ancestors, len(unfinished))
	for id := range unfinished {
		ep.ancestors[id] = nil
	}
	for _, ancestor := range unfinished {
		if ancestor != nil {
			ancestor.post(event{kind: eventGroupsRequest, child: ep.owner})
		}
	}
}

// held notes which groups an ancestor has.
func (ep *epoch) held(now, ancestor int64, groups []lease.Hash) {
	if _, ours := ep.ancestors[ancestor]; !ours {
		return
	}
	has := make(map[lease.Hash]struct{}, len(groups))
	for _, g := range groups {
		has[g] = struct{}{}
	}
	ep.ancestors[ancestor] = has
	if all, known := ep.ancestors.groups(); known {
		ep.input(now, lease.Input{Kind: lease.HoldOnly, Groups: all})
	}
}

// freed records that an ancestor has drained some groups.
func (ep *epoch) freed(now, ancestor int64, groups []lease.Hash) {
	has := ep.ancestors[ancestor]
	if has == nil {
		return // its first report will omit these groups
	}
	var free []lease.Hash
	for _, g := range groups {
		delete(has, g)
		if !ep.ancestors.has(g) {
			free = append(free, g)
		}
	}
	ep.input(now, lease.Input{Kind: lease.Unhold, Groups: free})
}

// end records that a split partition is fully loaded.
func (ep *epoch) end(now int64) {
	ep.input(now, lease.Input{Kind: lease.Ended})
	ep.ended = true
	ep.owner.ended.Store(true)
	for _, h := range ep.inheritRequests {
		ep.respondToInheritRequest(h)
	}
	ep.inheritRequests = nil
	if ep.spec.FIFO {
		for _, child := range ep.assignment.descendants(ep.owner.partition) {
			ep.respondToChild(child)
		}
	}
	ep.owner.session.refreshTopology() // for the children
}

// respondToChild queues the list of groups that a child must hold. It is sent once it is durable,
// because until then a group's last message may reappear. Before the partition is fully loaded the
// list is unknown, and end sends it later.
func (ep *epoch) respondToChild(child *owner) {
	if ep.ended {
		ep.pending.asked = append(ep.pending.asked, asked{child, ep.machine.Groups(nil)})
	}
}

// notifyDescendants sends the descendants the state that has become durable.
func (ep *epoch) notifyDescendants(b *batch) {
	for _, a := range b.asked {
		a.child.post(event{kind: eventHeld, ancestor: ep.owner.partition, groups: a.groups})
	}
	ep.drained(b.drained)
	for _, h := range b.inheritRequests {
		h.known = true
		close(h.done)
	}
}

// drained tells the descendants which groups they no longer need to hold.
func (ep *epoch) drained(groups []lease.Hash) {
	if len(groups) == 0 {
		return
	}
	groups = append([]lease.Hash(nil), groups...)
	for _, child := range ep.assignment.descendants(ep.owner.partition) {
		child.post(event{kind: eventFreed, ancestor: ep.owner.partition, groups: groups})
	}
}
