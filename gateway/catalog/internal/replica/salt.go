package replica

import "sqsgate/internal/ydb"

// topicSalt returns the message ID salt for a queue whose creation is completing. A message must have the same ID in
// every queue of its topic, so all of them use the salt of the queue that was completed first. foreign is
// Record.Foreign.
func (s *state) topicSalt(e *Entry, foreign bool) uint64 {
	// A queue that has created its topic must not inherit the message ID salt of an earlier topic at the same path. So
	// it matches another queue only if the server has reported both topics' IDs.
	sharesTopic := func(other *Entry) bool {
		if other.Topic != e.Topic || !ydb.SameTopic(other.TopicCreated, e.TopicCreated) {
			return false
		}
		bothIdentified := other.TopicCreated != "" && e.TopicCreated != ""
		return !e.OnOwnTopic() || bothIdentified
	}
	salt, base := e.IDSalt, s.names.Name(e.Topic)
	for _, name := range append(s.list(base+"@", "", len(s.sorted)), base) {
		switch other, ok := s.queues[name]; {
		case !ok:
		case other.Bound && sharesTopic(&other):
			return other.IDSalt
		case !other.Bound && salt == 0 && !foreign:
			salt = other.IDSalt // the other queue has created the topic, but its creation is not complete yet
		}
	}
	if salt != 0 {
		return salt
	}
	for _, f := range s.orphaned {
		if sharesTopic(&f.Entry) && (f.Bound || !foreign) {
			salt = max(salt, f.IDSalt) // max makes the result independent of the map's order
		}
	}
	return salt
}
