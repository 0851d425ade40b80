package topicd

import (
	"cmp"
	"slices"
)

// family is what YDB's balancer assigns and counts as one: a partition, and the descendants that stay with it because
// it was read to its end but is not committed. A finished partition is a family too.
// Source: TConsumer::Balance and ProccessReadingFinished in ydb/core/persqueue/pqrb/read_balancer__balancing.cpp.
type family struct {
	parts []*partition // the root comes first
	named []*member    // the members that name all its partitions; if there is none, it is shared
}

// rank returns the place in members of one that joins. YDB orders sessions at random, so a new one may take a partition
// although the shares were even. These places are spread as widely, but repeat in every run of a test.
func (g *group) rank() int {
	const goldenRatio = 0x9E3779B9 // as a fraction of 2^32
	g.joins++
	return int(uint64(g.joins*goldenRatio) * uint64(len(g.members)+1) >> 32)
}

// families returns the families that a member may read, in the order of their roots. It also updates the progress.
//
// Only the parent decides whether a readable partition has a family of its own. So the children of an empty
// partition are free while an earlier ancestor is merely finished.
func (g *group) families(cfg *topicConfig, anyCommon bool) (list []*family) {
	named := make(map[uint32][]*member)
	for _, m := range g.members {
		for _, id := range m.explicit {
			named[id] = append(named[id], m)
		}
	}

	familyOf := make([]*family, len(cfg.parts))
	for i, p := range cfg.parts {
		at := g.progressOf(p.id)
		at.readable = true
		var leading *family
		for _, id := range cfg.Partitions[i].Parents {
			parent := g.progressOf(id)
			at.readable = parent.readable && (parent.committed || parent.finished)
			if parent.leadsChildren && !parent.committed {
				leading = familyOf[id]
			}
		}
		if at.readable && !at.committed && !cfg.Partitions[i].Active {
			start, end := p.bounds()
			at.committed = start == end || p.ended(g.consumer)
		}

		switch {
		case leading != nil && leading.attach(p, named[p.id], anyCommon):
			familyOf[i] = leading
		case len(named[p.id]) > 0 && !at.withheld, at.readable:
			familyOf[i] = &family{parts: []*partition{p}, named: named[p.id]}
			list = append(list, familyOf[i])
		}
	}
	return list
}

// attach adds a child that the given members name, unless no member could then read the whole family.
func (f *family) attach(child *partition, named []*member, anyCommon bool) bool {
	both := slices.DeleteFunc(slices.Clone(f.named), func(m *member) bool { return !slices.Contains(named, m) })
	if len(both) == 0 && !anyCommon {
		return false
	}
	f.parts = append(f.parts, child)
	f.named = both
	return true
}

// balanceFamilies is balance under a profile.
func (g *group) balanceFamilies(cfg *topicConfig) {
	common := slices.DeleteFunc(slices.Clone(g.members), func(m *member) bool { return len(m.explicit) > 0 })
	families := g.families(cfg, len(common) > 0)
	admitted := func(f *family) []*member {
		if len(f.named) > 0 {
			return f.named
		}
		return common
	}

	load := make(map[*member]int) // families that are not being released
	for _, f := range families {
		switch ps := g.activeOwner(f.parts[0].id); {
		case ps == nil:
		case slices.Contains(admitted(f), ps.member):
			load[ps.member]++
		default:
			g.revoke(ps)
		}
	}
	for _, f := range families {
		g.grantFamily(f, admitted(f), load)
	}
	g.revokeSurplus(families, common, load)
	g.assignFollowers(cfg, families)
}

// activeOwner returns the session that holds a partition and is not releasing it, or nil.
func (g *group) activeOwner(id uint32) *partSession {
	if ps := g.owner[id]; ps != nil && !ps.releasing {
		return ps
	}
	return nil
}

// grantFamily gives the root to the least loaded member, once every partition of the family is free.
func (g *group) grantFamily(f *family, members []*member, load map[*member]int) {
	if len(members) == 0 || slices.ContainsFunc(f.parts, func(p *partition) bool { return g.owner[p.id] != nil }) {
		return
	}
	at := g.progressOf(f.parts[0].id)
	if at.lastReader != nil && len(members) > 1 {
		members = slices.DeleteFunc(slices.Clone(members), func(m *member) bool { return m == at.lastReader })
	}
	at.lastReader = nil

	m := slices.MinFunc(members, func(a, b *member) int { return cmp.Or(load[a]-load[b], len(a.explicit)-len(b.explicit)) })
	load[m]++
	g.grant(f.parts[0], m)
}

// revokeSurplus takes families from the members that have too many. The larger shares belong to the first members,
// whatever each one holds. A named family moves only to a member that holds at least two fewer.
func (g *group) revokeSurplus(families []*family, common []*member, load map[*member]int) {
	shares := make(map[*member]int, len(common))
	shared := 0
	for _, f := range families {
		if len(f.named) == 0 && len(common) > 0 {
			shares[common[shared%len(common)]]++
			shared++
		}
	}

	for _, f := range slices.Backward(families) {
		ps := g.activeOwner(f.parts[0].id)
		if ps == nil {
			continue
		}
		held := load[ps.member]
		surplus := held > shares[ps.member]
		if len(f.named) > 0 {
			surplus = slices.ContainsFunc(f.named, func(m *member) bool { return load[m] < held-1 })
		}
		if surplus {
			load[ps.member]--
			g.revoke(ps)
		}
	}
}

// assignFollowers gives the other partitions of each family to the session that has finished their parent, and revokes
// the partitions that have no family.
func (g *group) assignFollowers(cfg *topicConfig, families []*family) {
	inFamily := make([]bool, len(cfg.parts))
	for _, f := range families {
		inFamily[f.parts[0].id] = true
		for _, p := range f.parts[1:] {
			inFamily[p.id] = true
			var m *member
			if parent := g.activeOwner(cfg.Partitions[p.id].Parents[0]); parent != nil && parent.ended {
				m = parent.member
			}
			g.assign(p, m)
		}
	}
	for i, p := range cfg.parts {
		if !inFamily[i] {
			g.assign(p, nil)
		}
	}
}
