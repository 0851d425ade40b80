package replica

import (
	"iter"
	"math"
	"slices"
	"strings"

	snsentry "sqsgate/internal/sns/entry"
)

// keptChanges is how many changes of subscriptions a reader may fall behind and still get only those.
const keptChanges = 2048

// Revision counts the changes of subscriptions in this process. The zero value precedes all of them.
type Revision int64

// recentChanges holds the names of the subscriptions that have changed last, oldest first.
type recentChanges struct {
	forgotten Revision // the revision that precedes names[0]
	names     []string
}

func (c *recentChanges) revision() Revision { return c.forgotten + Revision(len(c.names)) }

func (c *recentChanges) note(name string) {
	if len(c.names) == 2*keptChanges {
		c.names = slices.Delete(c.names, 0, keptChanges)
		c.forgotten += keptChanges
	}
	c.names = append(c.names, name)
}

// noteAll records that any subscription may have changed.
func (c *recentChanges) noteAll() {
	*c = recentChanges{forgotten: c.revision() + 1}
}

// since returns the sorted names that have the prefix and have changed after a revision, or false if they are forgotten.
func (c *recentChanges) since(known Revision, prefix string) (names []string, ok bool) {
	if known < c.forgotten {
		return nil, false
	}
	for _, name := range c.names[known-c.forgotten:] {
		if strings.HasPrefix(name, prefix) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), true
}

// Subscription is a fully created subscription.
type Subscription struct {
	Queue
	Delivery snsentry.Delivery
}

// SubscriptionChanges brings a reader's copy of some subscriptions up to date.
type SubscriptionChanges struct {
	// Revision is the argument for the reader's next call.
	Revision Revision
	// Present lists the subscriptions that may be new or changed. A new one may have replaced another of its name.
	Present []Subscription
	// Absent lists the names that have no fully created subscription any more.
	Absent []string
}

// SubscriptionChanges returns how the subscriptions whose names have the prefix have changed after a revision. Its cost
// depends only on the number of changes, unless the reader is far behind. Only then does it read known, which must yield
// the names in the reader's copy, and must not call the View.
func (v *View) SubscriptionChanges(prefix string, since Revision, known iter.Seq[string]) SubscriptionChanges {
	v.mu.RLock()
	defer v.mu.RUnlock()
	names, ok := v.state.changes.since(since, prefix)
	if !ok {
		names = slices.AppendSeq(listSorted(v.state.sns, prefix, "", math.MaxInt), known)
		slices.Sort(names)
		names = slices.Compact(names)
	}

	changes := SubscriptionChanges{Revision: v.state.changes.revision()}
	for _, name := range names {
		if e := v.state.queues[name]; e.Bound && e.IsSubscription() {
			changes.Present = append(changes.Present, Subscription{Queue: e.Queue, Delivery: e.SNS.Delivery()})
		} else {
			changes.Absent = append(changes.Absent, name)
		}
	}
	return changes
}
