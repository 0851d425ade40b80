package catalog

import (
	"path"
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	snsentry "sqsgate/internal/sns/entry"
)

// snsTopicAvailability is the availability period of an SNS topic's own consumer. It only has to
// cover the deduplication window of a FIFO topic; each subscription retains its own backlog.
const snsTopicAvailability = 10 * time.Minute

// snsFacts is what the entry of an SNS topic or subscription has in addition to a queue's fields.
// It never changes.
type snsFacts struct {
	// Topic is the path of the YDB topic, relative to the database.
	Topic    string `json:"topic"`
	Consumer string `json:"consumer"`
	// Owner means that the entry creates and drops the YDB topic.
	Owner bool `json:"owner,omitempty"`
	// Parent of a subscription is the incarnation of its SNS topic.
	Parent uint64 `json:"parent,omitempty,string"`
	// Start of a subscription holds its first offset in each partition; a missing one is 0.
	Start map[int64]int64 `json:"start,omitempty"`
	// Stage and Cut of a subscription: see snsentry.Delivery.
	Stage snsentry.Stage  `json:"stage,omitempty"`
	Cut   map[int64]int64 `json:"cut,omitempty"`
}

// isSNSTopic reports whether e is the entry of an SNS topic.
func (e *entry) isSNSTopic() bool { return e.sns != nil && e.sns.Parent == 0 }

// isSubscription reports whether e is the entry of an SNS subscription.
func (e *entry) isSubscription() bool { return e.sns != nil && e.sns.Parent != 0 }

func (f *snsFacts) delivery() snsentry.Delivery {
	return snsentry.Delivery{Stage: f.Stage, Start: f.Start, Cut: f.Cut}
}

// ownsTopic reports whether the entry may create and drop its topic.
func (e *entry) ownsTopic() bool { return e.sns == nil || e.sns.Owner }

// sharesTopic reports whether the topic t, which has the entry's consumer, must outlive the entry.
// The subscriptions of an SNS topic are deleted with it, so their consumers do not count.
func (e *entry) sharesTopic(t *Ydb_Topic.DescribeTopicResult) bool {
	return !e.ownsTopic() || slices.ContainsFunc(t.GetConsumers(), func(c *Ydb_Topic.Consumer) bool {
		return c.GetName() != e.Consumer && (e.sns == nil || !snsentry.IsConsumer(c.GetName()))
	})
}

// place returns the canonical name, the topic and the consumer of a stored entry.
func (n names) place(q *storedQueue) (name, topic, consumer string, err error) {
	if q.SNS == nil || !snsentry.Is(q.Name) {
		return n.parse(q.Name)
	}
	return q.Name, path.Join(n.database, q.SNS.Topic), q.SNS.Consumer, nil
}

// orphan reports whether r creates a subscription whose SNS topic no longer exists.
func (s *state) orphan(r *record) bool {
	if r.SNS == nil || r.SNS.Parent == 0 {
		return false
	}
	topic, _ := snsentry.Split(r.Name)
	return s.queues[snsentry.Topic(topic)].Incarnation != r.SNS.Parent
}

// deleteSubscriptions deletes the subscriptions of an SNS topic that the record at offset removes.
func (s *state) deleteSubscriptions(offset int64, e *entry) (changes []change) {
	if !e.isSNSTopic() {
		return nil
	}
	topic, _ := snsentry.Split(e.Name)
	for _, name := range listSorted(s.sns, snsentry.SubscriptionsOf(topic), "", len(s.sns)) {
		sub := s.queues[name]
		sub.announced = offset
		s.deleting[name] = sub
		s.remove(name)
		changes = append(changes, change{queue: sub.Queue, deleted: true})
	}
	return changes
}

// index returns the sorted list that holds the name.
func (s *state) index(name string) *[]string {
	if snsentry.Is(name) {
		return &s.sns
	}
	return &s.sorted
}
