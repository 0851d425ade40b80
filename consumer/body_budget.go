package consumer

// bodyBudget bounds the cached bodies of all partitions.
type bodyBudget struct {
	all *budget
	// kept is the part of all that messages in flight and waiting moves may use. They can stay for
	// hours, and must leave room for the messages that are delivered next.
	kept *budget
	// keepInFlight means that a message stays cached when it is delivered.
	keepInFlight bool
}

func newBodyBudget(bytes int64, keepInFlight bool) *bodyBudget {
	return &bodyBudget{all: newBudget(bytes), kept: newBudget(bytes / 2), keepInFlight: keepInFlight}
}

// keep reserves n bytes for a message that may stay for long, and reports whether there was room.
func (b *bodyBudget) keep(n int64) bool {
	if !b.kept.take(n) {
		return false
	}
	if !b.all.take(n) {
		b.kept.give(n)
		return false
	}
	return true
}

// free undoes keep.
func (b *bodyBudget) free(n int64) {
	b.kept.give(n)
	b.all.give(n)
}

// tight reports whether reading ahead is likely to load bodies for which there is no room.
func (b *bodyBudget) tight() bool { return b.all.spare() < b.all.limit.Load()/4 }
