package members

import "slices"

// CutOff returns an error if a member cannot forward requests to another member, neither directly nor through a relay.
func (r *Roster) CutOff(id ID) error {
	in := r.filter(func(g *Registration) bool { return g.Stage == Active && r.excluded[g.ID] == nil })
	i := slices.IndexFunc(in, func(g *Registration) bool { return g.ID == id })
	return cutOff(in[i], in)
}
