package topics

import (
	"context"

	"sqsgate/consumer"
	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns"
	"sqsgate/internal/sns/entry"
)

// Topic is an SNS topic at one point in time. Its maps are shared and must not be modified.
type Topic struct {
	Name       string
	FIFO       bool
	Attributes map[string]string
	Tags       map[string]string
	// Entry is the catalog entry, which names the underlying YDB topic.
	Entry catalog.Queue
}

func topicOf(q catalog.Queue) Topic {
	name, _ := entry.Split(q.Name)
	return Topic{Name: name, FIFO: q.FIFO, Attributes: q.Attributes, Tags: q.Tags, Entry: q}
}

// NameOf returns the SNS topic name for the name of a catalog entry, or false if the entry is not an SNS topic.
func NameOf(entryName string) (string, bool) {
	topic, queue := entry.Split(entryName)
	return topic, topic != "" && queue == ""
}

// perGroup returns the consumer.Spec.PerGroup of the SNS topic with the given entry name.
func (s *Service) perGroup(entryName string) func() bool {
	return func() bool {
		q, _, ok := s.entries.Cached(entryName)
		return !ok || sns.TopicSettingsOf(q.Attributes).DeduplicationPerGroup
	}
}

func specOf(q *catalog.Queue, settings consumer.Settings) consumer.Spec {
	return consumer.Spec{
		Topic: q.Topic, Consumer: q.Consumer, Incarnation: q.Incarnation, FIFO: q.FIFO, TopicCreated: q.TopicCreated,
		OwnJournal: q.OwnJournal, FlatJournal: q.FlatJournal, IDSalt: q.IDSalt, Settings: settings,
		SingleGroup: q.Attributes[api.AttrDefaultGroup] == api.GroupSingle,
		Changefeed:  q.Changefeed,
		Created:     q.Created,
		Restores:    q.Restores,
	}
}

// CreateTopic creates a topic, or returns the existing one with created set to false. The attribute
// YdbTopic names an existing YDB topic or changefeed to use.
func (s *Service) CreateTopic(ctx context.Context, name string, fifo bool, attributes, tags map[string]string) (t Topic, created bool, err error) {
	q, created, err := s.entries.Create(ctx, catalog.CreateRequest{Name: entry.Topic(name), FIFO: fifo, Attributes: attributes, Tags: tags}, attributes[sns.AttrYdbTopic])
	return topicOf(q), created, err
}

// Topic returns a topic. It asks the server only if the name is unknown.
func (s *Service) Topic(ctx context.Context, name string) (Topic, error) {
	q, err := s.entries.Get(ctx, entry.Topic(name))
	return topicOf(q), err
}

// Topics returns one page of SNS topics in name order, starting after the given name.
func (s *Service) Topics(ctx context.Context, after string, limit int) ([]Topic, error) {
	if err := s.opts.Catalog.Await(ctx); err != nil {
		return nil, err
	}
	var list []Topic
	for _, q := range s.entries.List(entry.Topics, entry.Topic(after), limit) {
		list = append(list, topicOf(q))
	}
	return list, nil
}

// UpdateTopic sets the attributes that the callback returns. An empty value removes an attribute. For dependsOn, see
// catalog.Edit.
func (s *Service) UpdateTopic(ctx context.Context, name string, change func(Topic) (map[string]string, error), dependsOn ...string) (Topic, error) {
	q, err := s.opts.Catalog.Update(ctx, entry.Topic(name), func(q catalog.Queue) (catalog.Edit, error) {
		set, err := change(topicOf(q))
		return catalog.Edit{Set: set, DependsOn: dependsOn}, err
	})
	return topicOf(q), err
}

// TagTopic sets and removes tags.
func (s *Service) TagTopic(ctx context.Context, name string, set map[string]string, remove []string) error {
	_, err := s.opts.Catalog.SetTags(ctx, entry.Topic(name), set, remove)
	return err
}

// DeleteTopic deletes a topic and its subscriptions. It does not wait for undelivered messages, as
// broker.Broker.DeleteTopic does.
func (s *Service) DeleteTopic(ctx context.Context, name string) error {
	return s.entries.Delete(ctx, entry.Topic(name))
}

// Check verifies on the server that the YDB topic of an SNS topic still exists. Call Check after a write has found
// the topic missing.
func (s *Service) Check(ctx context.Context, name string) error {
	return s.entries.Check(ctx, entry.Topic(name))
}
