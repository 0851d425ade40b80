package replica

import (
	"math"
	"slices"
)

// Sharing returns the queues and the SNS topics that use the topic at a path below the queue root, including
// those whose creation or deletion is incomplete. It reads only memory.
func (v *View) Sharing(path string) (list []Queue) {
	_, topic, _, err := v.names.Parse(path)
	if err != nil {
		return nil
	}
	v.mu.RLock()
	defer v.mu.RUnlock()
	state := v.state
	for _, names := range [][]string{{path}, state.list(path+"@", "", math.MaxInt), state.guests[topic]} {
		for _, name := range names {
			if e, ok := state.queues[name]; ok {
				list = append(list, e.Queue)
			}
		}
	}
	for _, e := range state.deleting {
		if e.Topic == topic && !e.IsSubscription() {
			list = append(list, e.Queue)
		}
	}
	return list
}

// EntriesOn returns the queues, SNS topics and subscriptions that have a consumer on the topic at an absolute path.
func (v *View) EntriesOn(topic string) (list []Entry) {
	base := v.names.Name(topic)
	v.mu.RLock()
	defer v.mu.RUnlock()
	for _, names := range [][]string{{base}, v.state.list(base+"@", "", len(v.state.sorted)), v.state.snsOn[topic]} {
		for _, name := range names {
			if e := v.state.queues[name]; e.Topic == topic {
				list = append(list, e)
			}
		}
	}
	return list
}

// HasFIFOEntry reports whether a FIFO queue or FIFO SNS topic is on the topic, or is being created there.
func (v *View) HasFIFOEntry(topic string) bool {
	v.mu.RLock()
	defer v.mu.RUnlock()

	for _, e := range v.state.queues {
		if e.FIFO && e.Topic == topic {
			return true
		}
	}
	return false
}

// ServesTopic reports whether any queue uses the topic, given as an absolute path. A topic with
// several consumers can have several queues.
func (v *View) ServesTopic(topic string) bool {
	name := v.names.Name(topic)
	v.mu.RLock()
	defer v.mu.RUnlock()
	if _, ok := v.state.queues[name]; ok {
		return true
	}
	return len(v.state.list(name+"@", "", 1)) > 0
}

// topicIndex holds sorted names of entries by the absolute path of their topic. No list is empty.
type topicIndex map[string][]string

func (x topicIndex) add(topic, name string) {
	at, _ := slices.BinarySearch(x[topic], name)
	x[topic] = slices.Insert(x[topic], at, name)
}

func (x topicIndex) remove(topic, name string) {
	if at, found := slices.BinarySearch(x[topic], name); found {
		x[topic] = slices.Delete(x[topic], at, at+1)
	}
	if len(x[topic]) == 0 {
		delete(x, topic)
	}
}
