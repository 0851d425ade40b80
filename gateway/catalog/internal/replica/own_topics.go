package replica

import (
	"maps"
	"path"
	"slices"

	"sqsgate/internal/ydb"
)

const (
	// maxOwnTopics bounds state.ownTopics. A topic that does not fit counts as another application's.
	maxOwnTopics = 20_000
	// maxDeletedQueues bounds OwnTopic.Deleted. The successor of a queue that does not fit starts at the oldest message.
	maxDeletedQueues = 100
)

// OwnTopic identifies a topic that a gateway has created, and that may have outlived its entries.
//
// No record's verdict depends on these topics, so gateways need not agree on them. A gateway that knows one copies its
// salt into the create record of the topic's next entry.
type OwnTopic struct {
	// Path is relative to the database.
	Path string `json:"topic"`
	// Created is the topic's ydb.TopicID.
	Created string `json:"topic_created"`
	// IDSalt is 0 for a topic of release 0.1 or 0.2, which may belong to another application. Only its Deleted counts.
	IDSalt uint64 `json:"id_salt,string"`
	// Deleted lists the queues that were deleted from the topic, oldest first. It is shared and must not be modified.
	Deleted []deletedQueue `json:"deleted,omitempty"`
}

// deletedQueue says where the next queue with this consumer starts.
type deletedQueue struct {
	Consumer string `json:"consumer"`
	// Ends holds the end offsets at the deletion, by partition ID.
	Ends map[int64]int64 `json:"ends"`
}

// ClaimsTopic reports whether e is an incomplete queue that was recorded in order to create its topic. Its salt proves
// nothing yet, because another application may have a topic at that path.
func (e *Entry) ClaimsTopic() bool {
	return e.SNS == nil && !e.Bound && e.OnOwnTopic() && e.TopicCreated == ""
}

// rememberTopic notes the topic of an entry that leaves the catalog, if a gateway has created it under the queue root.
func (s *state) rememberTopic(e *Entry) {
	if e.OnOwnTopic() && (e.SNS == nil || e.isGuest()) {
		s.addOwnTopic(e)
	}
}

func (s *state) addOwnTopic(e *Entry) {
	relative := s.names.Relative(e.Topic)
	earlier, known := s.ownTopics[relative]
	if e.TopicCreated == "" || ydb.Predates(e.TopicCreated, earlier.Created) || (!known && len(s.ownTopics) >= maxOwnTopics) {
		return
	}

	own := OwnTopic{Path: relative, Created: e.TopicCreated, IDSalt: e.IDSalt}
	if own.Created == earlier.Created {
		own.Deleted = earlier.Deleted
	}
	s.ownTopics[relative] = own
}

// rememberedTopic returns the topic of e, if it is remembered.
func (s *state) rememberedTopic(e *Entry) (OwnTopic, bool) {
	own, known := s.ownTopics[s.names.Relative(e.Topic)]
	return own, known && own.Created == e.TopicCreated
}

// rememberEnds notes where the topic ended when the queue e was deleted.
func (s *state) rememberEnds(e *Entry, ends map[int64]int64) {
	if len(ends) == 0 {
		return
	}
	if _, known := s.rememberedTopic(e); !known {
		s.addOwnTopic(e)
	}
	own, known := s.rememberedTopic(e)
	if !known {
		return
	}

	others := slices.DeleteFunc(slices.Clone(own.Deleted), func(q deletedQueue) bool { return q.Consumer == e.Consumer })
	own.Deleted = append(others[max(0, len(others)+1-maxDeletedQueues):], deletedQueue{Consumer: e.Consumer, Ends: ends})
	s.ownTopics[own.Path] = own
}

// startOf returns the Queue.Start of an entry that is being bound.
func (s *state) startOf(e *Entry) map[int64]int64 {
	own, known := s.rememberedTopic(e)
	i := slices.IndexFunc(own.Deleted, func(q deletedQueue) bool { return q.Consumer == e.Consumer })
	if !known || i < 0 {
		return nil
	}
	return own.Deleted[i].Ends
}

func (s *state) storedOwnTopics() []OwnTopic {
	var list []OwnTopic
	for _, relative := range slices.Sorted(maps.Keys(s.ownTopics)) {
		list = append(list, s.ownTopics[relative])
	}
	return list
}

// KnownSalt returns the salt of the topic with this absolute path and ydb.TopicID, if the log says that a gateway has
// created it.
func (v *View) KnownSalt(topic, id string) (salt uint64, known bool) {
	for _, e := range v.EntriesOn(topic) {
		if e.OnOwnTopic() && !e.ClaimsTopic() && !e.IsSubscription() && ydb.SameTopic(e.TopicCreated, id) {
			return e.IDSalt, true
		}
	}

	v.mu.RLock()
	defer v.mu.RUnlock()
	if own, ok := v.state.ownTopics[v.names.Relative(topic)]; ok && own.Created == id {
		return own.IDSalt, own.IDSalt != 0
	}
	return 0, false
}

// RemembersTopic reports whether an earlier entry has left the topic of e, and took it for a gateway's.
func (v *View) RemembersTopic(e *Entry) bool {
	v.mu.RLock()
	defer v.mu.RUnlock()
	_, known := v.state.rememberedTopic(e)
	return known
}

// OwnTopics returns the remembered topics by the absolute path of their directory.
func (v *View) OwnTopics() map[string][]OwnTopic {
	v.mu.RLock()
	defer v.mu.RUnlock()

	byDirectory := map[string][]OwnTopic{}
	for _, own := range v.state.ownTopics {
		dir := path.Join(v.names.Database, path.Dir(own.Path))
		byDirectory[dir] = append(byDirectory[dir], own)
	}
	return byDirectory
}

// ForgetOwnTopic removes a topic that no longer exists from this gateway's state. It writes no record.
func (l *Log) ForgetOwnTopic(own OwnTopic) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.state.ownTopics[own.Path].Created == own.Created {
		delete(l.state.ownTopics, own.Path)
	}
}
