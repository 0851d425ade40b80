package members

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// ErrStandalone is why a gateway without a peer address is excluded while gateways with one are active.
var ErrStandalone = errors.New("other gateways serve the database as a group")

// Roster is the membership that follows from a set of registrations. Gateways that have read the
// same registrations compute the same Roster. It is immutable, and its zero value is empty.
type Roster struct {
	all      []Registration // one per process, oldest first
	members  []Member       // by name
	excluded map[ID]error   // of active gateways
}

// NewRoster decides which of the active gateways are members. In this order, it excludes
//
//   - standalone gateways, if a gateway with a peer address is active;
//   - all but one gateway of each name, where all standalone gateways count as one name;
//   - gateways that share no protocol with an older member;
//   - gateways that no other member can connect to, newest first, so that one always remains;
//   - the newest gateways, until some member can forward requests to all the others.
func NewRoster(registrations []Registration) *Roster {
	r := &Roster{excluded: make(map[ID]error)}
	for _, g := range slices.SortedFunc(slices.Values(registrations), func(a, b Registration) int { return cmp.Compare(a.Order, b.Order) }) {
		// The abandoned session of a process lasts until its timeout. Until then the process has
		// been registered without a gap, and keeps its rank.
		if i := slices.IndexFunc(r.all, func(old Registration) bool { return old.ID == g.ID }); i >= 0 {
			g.Order = r.all[i].Order
			g.Rejoined = r.all[i].Rejoined
			r.all[i] = g
		} else {
			r.all = append(r.all, g)
		}
	}
	active := r.filter(func(g *Registration) bool { return g.Stage == Active })
	var in []*Registration
	for _, g := range active {
		if err := cmp.Or(groupConflict(g, active), nameConflict(g, active), protocolConflict(g, in)); err != nil {
			r.excluded[g.ID] = err
		} else {
			in = append(in, g)
		}
	}
	in = r.keepConnected(in)
	for _, g := range in {
		r.members = append(r.members, g.Member())
	}
	slices.SortFunc(r.members, func(a, b Member) int { return cmp.Compare(a.Name, b.Name) })
	return r
}

func (r *Roster) filter(keep func(*Registration) bool) (list []*Registration) {
	for i := range r.all {
		if keep(&r.all[i]) {
			list = append(list, &r.all[i])
		}
	}
	return list
}

func groupConflict(g *Registration, active []*Registration) error {
	if g.Peer != "" {
		return nil
	}
	var names []string
	for _, other := range active {
		if other.Peer != "" {
			names = append(names, fmt.Sprintf("%q", other.Name))
		}
	}
	if len(names) == 0 {
		return nil
	}
	return fmt.Errorf("%w: %s", ErrStandalone, strings.Join(names, ", "))
}

func nameConflict(g *Registration, active []*Registration) error {
	for _, other := range active {
		switch {
		case !replaces(other, g):
		case g.Peer == "" && other.Peer == "":
			return fmt.Errorf("another standalone gateway, %q, has taken over the queues", other.Name)
		case g.Name == other.Name && other.Peer != "":
			return fmt.Errorf("another process has its name, %q, at %q", g.Name, other.Peer)
		}
	}
	return nil
}

// replaces reports whether a wins a name against b. A newly started process wins, because it is
// usually the successor. A process that returns after losing its session displaces nobody.
func replaces(a, b *Registration) bool {
	switch {
	case a.Rejoined != b.Rejoined:
		return b.Rejoined
	case a.Rejoined:
		return a.Order < b.Order
	}
	return a.Order > b.Order
}

func protocolConflict(g *Registration, older []*Registration) error {
	for _, other := range older {
		if !g.Protocols.overlaps(other.Protocols) {
			return fmt.Errorf("it supports peer protocols %d to %d, but gateway %q supports %d to %d",
				g.Protocols.Min, g.Protocols.Max, other.Name, other.Protocols.Min, other.Protocols.Max)
		}
	}
	return nil
}

// Members returns the members, sorted by name.
func (r *Roster) Members() []Member { return slices.Clone(r.members) }

// Registrations returns the registration of each process, oldest first.
func (r *Roster) Registrations() []Registration { return slices.Clone(r.all) }

// Registration returns the registration of a process.
func (r *Roster) Registration(id ID) (Registration, bool) {
	if i := slices.IndexFunc(r.all, func(g Registration) bool { return g.ID == id }); i >= 0 {
		return r.all[i], true
	}
	return Registration{}, false
}

// Owner returns the member that serves the queue, or false if there are no members.
func (r *Roster) Owner(queue string) (Member, bool) { return owner(r.members, queue) }

// Excluded returns why a process is not a member, or nil if it is one.
func (r *Roster) Excluded(id ID) error {
	g, ok := r.Registration(id)
	switch {
	case !ok:
		return errors.New("it is not registered")
	case g.Stage == Leaving:
		return errors.New("it has left")
	case g.Stage == Joining:
		return cmp.Or(r.Admit(id), errors.New("it is joining"))
	}
	return r.excluded[id]
}

// Admit returns nil if a joining gateway may become active: a member has connected to it, or there
// is no member to do so and it is the oldest joining gateway. Otherwise the error says what it waits for.
func (r *Roster) Admit(id ID) error {
	joining := r.filter(func(g *Registration) bool { return g.Stage == Joining })
	i := slices.IndexFunc(joining, func(g *Registration) bool { return g.ID == id })
	if i < 0 {
		return errors.New("it is not joining")
	}
	var failed error
	waiting := i > 0
	for _, m := range r.filter(func(g *Registration) bool { return g.Stage == Active && g.Peer != "" && r.excluded[g.ID] == nil }) {
		switch result, probed := m.Probes[id]; {
		case probed && result == "":
			return nil
		case probed:
			failed = probeError(m, joining[i])
		// A member whose name a joining gateway has was probably restarted and will never probe.
		case !slices.ContainsFunc(joining, func(g *Registration) bool { return g.Name == m.Name }):
			waiting = true
		}
	}
	if failed == nil && waiting {
		return errors.New("no member has connected to it yet")
	}
	return failed
}

// Version orders the rosters of different gateways. It rises when a gateway registers, advances
// a stage or disappears, with one exception: it falls when the newest registration disappears.
// It is a hint for routing.
func (r *Roster) Version() (version int64) {
	const gone = int64(Leaving) + 1
	if len(r.all) > 0 {
		version = (gone + 1) * r.all[len(r.all)-1].Member().Joined
	}
	for i := range r.all {
		version -= gone - int64(r.all[i].Stage)
	}
	return version
}
