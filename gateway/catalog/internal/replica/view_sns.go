package replica

import (
	"slices"
	"sort"
	"strings"

	snsentry "sqsgate/internal/sns/entry"
)

// SNSEntries returns the fully created SNS topics and subscriptions whose names have the prefix and sort after the given
// name, in order and up to limit.
func (v *View) SNSEntries(prefix, after string, limit int) []Queue {
	v.mu.RLock()
	defer v.mu.RUnlock()
	var list []Queue
	for len(list) < limit {
		names := listSorted(v.state.sns, prefix, after, limit-len(list))
		if len(names) == 0 {
			break
		}
		for _, after = range names {
			if e := v.state.queues[after]; e.Bound {
				list = append(list, e.Queue)
			}
		}
	}
	return list
}

// VisitSNS calls f, in order and until it returns false, for the SNS topics and subscriptions whose names have the
// prefix, including incomplete ones. The view is locked meanwhile, so f must not call the View.
func (v *View) VisitSNS(prefix string, f func(Entry) bool) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	first, _ := slices.BinarySearch(v.state.sns, prefix)
	for _, name := range v.state.sns[first:] {
		if !strings.HasPrefix(name, prefix) || !f(v.state.queues[name]) {
			return
		}
	}
}

// HasSNSEntries reports whether there is any SNS topic or subscription.
func (v *View) HasSNSEntries() bool {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return len(v.state.sns) > 0
}

// CountSubscriptions counts the subscriptions of an SNS topic, including incomplete ones.
func (v *View) CountSubscriptions(topic string) int {
	v.mu.RLock()
	defer v.mu.RUnlock()
	prefix := snsentry.SubscriptionsOf(topic)
	first, _ := slices.BinarySearch(v.state.sns, prefix)
	names := v.state.sns[first:]
	return sort.Search(len(names), func(i int) bool { return !strings.HasPrefix(names[i], prefix) })
}

// Retiring returns the names of the converted subscriptions whose old consumer and journal may still exist.
func (v *View) Retiring() []string {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return slices.DeleteFunc(slices.Clone(v.state.sns), func(name string) bool {
		e := v.state.queues[name]
		return !e.Retiring()
	})
}

// ParentOf returns the SNS topic of a subscription, unless it has been deleted.
func (v *View) ParentOf(sub *Entry) (Entry, bool) {
	topic, ok := v.Entry(TopicEntryOf(sub.Name))
	return topic, ok && topic.Incarnation == sub.SNS.Parent
}
