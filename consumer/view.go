package consumer

// view caches which partitions of a queue are served, until that changes. Every request needs it,
// and computing it scans all partitions.
type view struct {
	a         *assignment
	allServed bool
	serving   []*owner
	listed    bool // serving has been computed
}

// owners lists the owners that serve, lowest partition first. The list is shared. a.mu is
// held.
func (v *view) owners() []*owner {
	if v.listed {
		return v.serving
	}
	v.listed = true
	for _, o := range v.a.owners {
		if o.serving.Load() {
			v.serving = append(v.serving, o)
		}
	}
	sortOwners(v.serving)
	return v.serving
}
