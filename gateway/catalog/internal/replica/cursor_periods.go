package replica

import (
	"maps"
	"slices"

	"sqsgate/gateway/api"
	snsentry "sqsgate/internal/sns/entry"
)

// CursorPeriod holds all that determines how long a subscription needs its SNS topic's consumer to retain messages.
type CursorPeriod struct {
	retention string // MessageRetentionPeriod, or ""
	idSalt    uint64
	bound     bool
}

// Entry returns an entry that needs the same retention as the subscriptions with this period.
func (p CursorPeriod) Entry() Entry {
	e := Entry{IDSalt: p.idSalt, Bound: p.bound}
	if p.retention != "" {
		e.Attributes = map[string]string{api.AttrRetention: p.retention}
	}
	return e
}

// cursorPeriods counts, by the name of an SNS topic, the subscriptions with each period. No map is empty.
type cursorPeriods map[string]map[CursorPeriod]int

// add adds 1 or -1 to the count of e, if that is a subscription whose messages the SNS topic's consumer retains.
func (x cursorPeriods) add(e *Entry, delta int) {
	if e.Stage() < snsentry.Frozen {
		return
	}
	topic, _ := snsentry.Split(e.Name)
	if x[topic] == nil {
		x[topic] = make(map[CursorPeriod]int)
	}

	period := CursorPeriod{retention: e.Attributes[api.AttrRetention], idSalt: e.IDSalt, bound: e.Bound}
	x[topic][period] += delta
	if x[topic][period] == 0 {
		delete(x[topic], period)
	}
	if len(x[topic]) == 0 {
		delete(x, topic)
	}
}

// CursorPeriods returns the distinct periods of an SNS topic's subscriptions, including incomplete ones. A legacy
// subscription counts once its conversion has reached the stage Frozen.
func (v *View) CursorPeriods(topic string) []CursorPeriod {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return slices.Collect(maps.Keys(v.state.periods[topic]))
}
