package members

import (
	"cmp"
	"slices"
)

// Member is a gateway that has joined and has neither left nor been expelled.
type Member struct {
	ID        ID
	Name      string
	Peer      string
	Protocols Protocols
	Joined    int64 // offset of its Join
	Last      int64 // offset of its last record
}

// Outcome says what a record did to a view.
type Outcome uint8

// Outcomes of [View.Apply].
const (
	Counted Outcome = iota // it changed the view
	Void                   // what it is about had changed before it
	Refused                // a Join without a protocol in common with a member
	Skipped                // no record that this version knows
)

// View is the state of the log up to an offset. The zero value has read
// nothing. It may begin anywhere: every beat describes its member, so that it knows all
// members after the time in which each beats once.
type View struct {
	next    int64
	members []Member // by name, which is unique
	gone    []ID     // that left or were expelled or replaced; the latest of them
}

// maxGone is how many ids that are gone a view remembers: their last beats may still come.
const maxGone = 256

// Next returns the offset behind the last record that v was given.
func (v *View) Next() int64 { return v.next }

// Members returns the members in the order of their names.
func (v *View) Members() []Member { return slices.Clone(v.members) }

// Member returns the member of that id.
func (v *View) Member(id ID) (Member, bool) {
	if i := v.index(id); i >= 0 {
		return v.members[i], true
	}
	return Member{}, false
}

// Apply takes the record at offset, which must lie behind all former ones; an
// offset that v has read already is Void. Offsets may have gaps.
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

// join adds a member in the place of an older one of its name.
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

// meet takes the beat of a member whose join came before the first record that v was
// given. A member that is gone does not come back with a beat.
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
