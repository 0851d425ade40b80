package ydb

import (
	"cmp"
	"fmt"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/emptypb"
)

// Keep is one way to retain messages until a consumer has committed them. Exactly one of the
// first three fields is set.
type Keep struct {
	Important    bool          // mark the consumer as important, so YDB retains its messages indefinitely
	Availability time.Duration // availability period of the consumer
	Retention    time.Duration // retention period of the topic
	StorageMB    int64         // storage per partition in MiB, used with Retention; 0 means no limit
	Less         bool          // Retention is shorter than wanted: a last resort
}

func (k Keep) String() string {
	switch {
	case k.Important:
		return "important consumer"
	case k.Availability > 0:
		return "availability period " + k.Availability.String()
	case k.Less:
		return "retention " + k.Retention.String() + ", less than wanted"
	case k.StorageMB > 0:
		return fmt.Sprintf("retention %v within %d MiB", k.Retention, k.StorageMB)
	default:
		return "retention " + k.Retention.String()
	}
}

// stateKept is the retention of the gateway's state topics on clusters that forbid keeping uncommitted messages
// indefinitely (YDB's "important" consumers).
const stateKept = 30 * 24 * time.Hour

// StateKeeps returns the ways to retain the gateway's own state, best first. The last way is for clusters that allow
// more than a day of retention only with reserved storage, which excludes autopartitioning.
func StateKeeps() []Keep {
	const week, reserved = 7 * 24 * time.Hour, 50 << 10
	return []Keep{{Important: true}, {Availability: stateKept}, {Retention: stateKept}, {Retention: week, StorageMB: reserved}}
}

// RewriteAfter returns how often state must be rewritten so that it does not expire, given how long its topic retains
// messages. If that time is 0 (retained indefinitely), it returns 0 (never).
func RewriteAfter(kept time.Duration) time.Duration { return kept / 8 }

// WantedTopic describes a topic to create, with its acceptable settings in order of preference.
type WantedTopic struct {
	// Request holds the settings that have no alternatives. Its RetentionPeriod is a minimum, which an entry of Keeps
	// may raise.
	Request  *Ydb_Topic.CreateTopicRequest
	Consumer string
	// ConsumerAttributes may be nil.
	ConsumerAttributes map[string]string
	Speeds             []int64 // write speed and burst per partition, in bytes per second; 0 is the server's default
	Keeps              []Keep
}

// topicChoice is one combination of the alternative settings.
type topicChoice struct {
	Speed int64
	Keep  Keep
}

// choices returns all combinations of retention setting and write speed, best first. Retention matters more than
// write speed.
func (t *WantedTopic) choices() []topicChoice {
	var all []topicChoice
	for _, k := range t.Keeps {
		for _, speed := range t.Speeds {
			all = append(all, topicChoice{speed, k})
		}
	}
	return all
}

func (t *WantedTopic) create(c topicChoice) *Ydb_Topic.CreateTopicRequest {
	req := proto.CloneOf(t.Request)
	req.PartitionWriteSpeedBytesPerSecond, req.PartitionWriteBurstBytes = c.Speed, c.Speed
	req.Consumers = append(req.Consumers, t.consumer(c.Keep))
	if c.Keep.Retention > req.GetRetentionPeriod().AsDuration() {
		req.RetentionPeriod = durationpb.New(c.Keep.Retention)
	}
	req.RetentionStorageMb = max(req.GetRetentionStorageMb(), c.Keep.StorageMB)
	return req
}

// defaultRetention is the retention period of a topic that is created without one.
const defaultRetention = 24 * time.Hour

// alter returns the request that gives an existing topic the settings that create would give a new one.
func (t *WantedTopic) alter(c topicChoice) *Ydb_Topic.AlterTopicRequest {
	created := t.create(c)
	consumer := &Ydb_Topic.AlterConsumer{Name: t.Consumer, SetImportant: &c.Keep.Important}
	if c.Keep.Availability > 0 {
		consumer.AvailabilityPeriodAction = &Ydb_Topic.AlterConsumer_SetAvailabilityPeriod{SetAvailabilityPeriod: durationpb.New(c.Keep.Availability)}
	} else {
		consumer.AvailabilityPeriodAction = &Ydb_Topic.AlterConsumer_ResetAvailabilityPeriod{ResetAvailabilityPeriod: &emptypb.Empty{}}
	}
	return &Ydb_Topic.AlterTopicRequest{
		Path:                                 created.GetPath(),
		SetRetentionPeriod:                   cmp.Or(created.GetRetentionPeriod(), durationpb.New(defaultRetention)),
		SetRetentionStorageMb:                &created.RetentionStorageMb,
		SetPartitionWriteSpeedBytesPerSecond: &c.Speed,
		SetPartitionWriteBurstBytes:          &c.Speed,
		AlterConsumers:                       []*Ydb_Topic.AlterConsumer{consumer},
	}
}

func (t *WantedTopic) consumer(k Keep) *Ydb_Topic.Consumer {
	c := &Ydb_Topic.Consumer{Name: t.Consumer, Important: k.Important, Attributes: t.ConsumerAttributes}
	if k.Availability > 0 {
		c.AvailabilityPeriod = durationpb.New(k.Availability)
	}
	return c
}

// kept reports whether the described topic retains messages in an acceptable way.
func (t *WantedTopic) kept(topic *Ydb_Topic.DescribeTopicResult) bool {
	for _, c := range topic.GetConsumers() {
		if c.GetName() == t.Consumer && (c.GetImportant() || c.GetAvailabilityPeriod() != nil) {
			return true
		}
	}
	for _, k := range t.Keeps {
		atLeast := topic.GetRetentionPeriod().AsDuration() >= k.Retention && topic.GetRetentionStorageMb() >= k.StorageMB
		if k.Retention > 0 && !k.Less && atLeast {
			return true
		}
	}
	return false
}

// KeptFor returns how long the topic retains messages that the consumer has not committed. 0
// means indefinitely.
func KeptFor(topic *Ydb_Topic.DescribeTopicResult, consumer string) time.Duration {
	for _, c := range topic.GetConsumers() {
		if c.GetName() != consumer {
			continue
		}
		if c.GetImportant() {
			return 0
		}
		return max(c.GetAvailabilityPeriod().AsDuration(), topic.GetRetentionPeriod().AsDuration())
	}
	return topic.GetRetentionPeriod().AsDuration()
}
