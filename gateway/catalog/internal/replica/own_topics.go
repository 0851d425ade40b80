package replica

import (
	"maps"
	"path"
	"slices"

	"sqsgate/internal/ydb"
)

// maxOwnTopics bounds state.ownTopics. A topic that does not fit counts as another application's.
const maxOwnTopics = 20_000

// OwnTopic identifies a topic that a gateway has created, and that may have outlived its entries.
//
// No record's effect depends on these topics, so gateways need not agree on them. A gateway that knows one copies its
// salt into the create record of the topic's next entry.
type OwnTopic struct {
	// Path is relative to the database.
	Path string `json:"topic"`
	// Created is the topic's ydb.TopicID.
	Created string `json:"topic_created"`
	IDSalt  uint64 `json:"id_salt,string"`
}

// ClaimsTopic reports whether e is an incomplete queue that was recorded in order to create its topic. Its salt proves
// nothing yet, because another application may have a topic at that path.
func (e *Entry) ClaimsTopic() bool {
	return e.SNS == nil && !e.Bound && e.OnOwnTopic() && e.TopicCreated == ""
}

// rememberTopic notes the topic of an entry that leaves the catalog, if a gateway has created it under the queue root.
func (s *state) rememberTopic(e *Entry) {
	if !e.OnOwnTopic() || e.TopicCreated == "" || (e.SNS != nil && !e.isGuest()) {
		return
	}

	relative := s.names.Relative(e.Topic)
	earlier, known := s.ownTopics[relative]
	if ydb.Predates(e.TopicCreated, earlier.Created) || (!known && len(s.ownTopics) >= maxOwnTopics) {
		return
	}
	s.ownTopics[relative] = OwnTopic{Path: relative, Created: e.TopicCreated, IDSalt: e.IDSalt}
}

func (s *state) storedOwnTopics() []OwnTopic {
	var list []OwnTopic
	for _, relative := range slices.Sorted(maps.Keys(s.ownTopics)) {
		list = append(list, s.ownTopics[relative])
	}
	return list
}

// KnownSalt returns the salt of the topic with this absolute path and ydb.TopicID, if the log shows that a gateway has
// created it. Otherwise it returns 0.
func (v *View) KnownSalt(topic, id string) uint64 {
	for _, e := range v.EntriesOn(topic) {
		if e.OnOwnTopic() && !e.ClaimsTopic() && !e.IsSubscription() && ydb.SameTopic(e.TopicCreated, id) {
			return e.IDSalt
		}
	}

	v.mu.RLock()
	defer v.mu.RUnlock()
	if own := v.state.ownTopics[v.names.Relative(topic)]; own.Created == id {
		return own.IDSalt
	}
	return 0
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
	if l.state.ownTopics[own.Path] == own {
		delete(l.state.ownTopics, own.Path)
	}
}
