package catalog

import (
	"math"
	"slices"
)

// Sharing returns the queues and the SNS topics that use the topic at a path below the queue root, including
// those whose creation is incomplete. It reads only memory, and its cost depends only on their number.
func (s SNS) Sharing(path string) (list []Queue) {
	_, topic, _, err := s.c.names.parse(path)
	if err != nil {
		return nil
	}
	s.c.mu.RLock()
	defer s.c.mu.RUnlock()
	state := s.c.state
	for _, names := range [][]string{{path}, state.list(path+"@", "", math.MaxInt), state.guests[topic]} {
		for _, name := range names {
			if e, ok := state.queues[name]; ok {
				list = append(list, e.Queue)
			}
		}
	}
	return list
}

// addGuest adds an entry of s.queues to s.guests, if it is an SNS topic on a topic that it has not created.
func (s *state) addGuest(name string) {
	e := s.queues[name]
	if !e.isSNSTopic() || e.ownsTopic() {
		return
	}
	at, _ := slices.BinarySearch(s.guests[e.Topic], name)
	s.guests[e.Topic] = slices.Insert(s.guests[e.Topic], at, name)
}

// removeGuest undoes addGuest.
func (s *state) removeGuest(name string) {
	topic := s.queues[name].Topic
	rest := slices.DeleteFunc(s.guests[topic], func(guest string) bool { return guest == name })
	if len(rest) == 0 {
		delete(s.guests, topic)
		return
	}
	s.guests[topic] = rest
}
