package members

import (
	"cmp"
	"slices"
)

// This file is needed only to read the heartbeat log of release 0.2.

// Outcome is the effect of a record on a view.
type Outcome uint8

// Outcomes of [View.Apply].
const (
	Counted Outcome = iota // it changed the view
	Void                   // an earlier record made it obsolete
	Refused                // a Join without a protocol in common with a member
	Skipped                // an unknown or invalid record
)

// View is the membership according to the heartbeat log of earlier versions, up to an offset. The
// zero value is empty. A View may start at any offset, because every heartbeat describes its member.
type View struct {
	next    int64
	members []Member // by name, which is unique
	gone    []ID     // the latest members that left or were evicted or replaced
}

// maxGone is how many former members a view remembers, in order to ignore their late heartbeats.
const maxGone = 256

// Next returns the offset after the last applied record.
func (v *View) Next() int64 { return v.next }

// Members returns the members in the order of their names.
func (v *View) Members() []Member { return slices.Clone(v.members) }

// Member returns the member with the given ID.
func (v *View) Member(id ID) (Member, bool) {
	if i := v.index(id); i >= 0 {
		return v.members[i], true
	}
	return Member{}, false
}

// Apply applies the record at offset. A record at an offset
// below Next is Void. Offsets may have gaps.
func (v *View) Apply(offset int64, r Record) Outcome {
	if offset < v.next {
		return Void
	}
	v.next = offset + 1
	i := v.index(r.Member)
	switch r.Kind {
	case Join:
		return v.join(offset, r)
	case Beat:
		if i < 0 {
			return v.meet(offset, r)
		}
		v.members[i].Last = offset
	case Leave:
		if i < 0 {
			return Void
		}
		v.remove(i)
	case Expel:
		if i < 0 || v.members[i].Last != r.Last {
			return Void
		}
		v.remove(i)
	default:
		return Skipped
	}
	return Counted
}

// join adds a member and removes an older one with the same name.
func (v *View) join(offset int64, r Record) Outcome {
	if r.Name == "" || r.Protocols.Min > r.Protocols.Max {
		return Skipped
	}
	if v.index(r.Member) >= 0 {
		return Void
	}
	for _, m := range v.members {
		if m.Name != r.Name && !m.Protocols.overlaps(r.Protocols) {
			return Refused
		}
	}
	m := Member{ID: r.Member, Name: r.Name, Peer: r.Peer, Protocols: r.Protocols, Joined: offset, Last: offset}
	v.gone = slices.DeleteFunc(slices.Clone(v.gone), func(id ID) bool { return id == r.Member })
	i, found := slices.BinarySearchFunc(v.members, m.Name, func(m Member, name string) int { return cmp.Compare(m.Name, name) })
	if found {
		v.remove(i)
	}
	v.members = slices.Insert(v.members, i, m)
	return Counted
}

// meet applies the heartbeat of a member that joined before the first record of v.
// A heartbeat does not bring a former member back.
func (v *View) meet(offset int64, r Record) Outcome {
	if r.Name == "" || slices.Contains(v.gone, r.Member) {
		return Void
	}
	return v.join(offset, r)
}

func (v *View) remove(i int) {
	v.gone = append(slices.Clone(v.gone[max(0, len(v.gone)-maxGone+1):]), v.members[i].ID)
	v.members = slices.Delete(v.members, i, i+1)
}

func (v *View) index(id ID) int {
	return slices.IndexFunc(v.members, func(m Member) bool { return m.ID == id })
}
