package replica

import (
	"strings"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/ydb"
)

// Origin says where the non-default consumer of a queue has come from. It is empty for any other consumer, and in the
// entry of an earlier release until a gateway has settled that.
//
// No record's verdict depends on it, so gateways need not agree on it.
type Origin string

// The origins of a consumer.
const (
	Added    Origin = "added"  // A gateway has added it, so it goes with the queue.
	Found    Origin = "found"  // Someone else has added it, so it outlives the queue.
	OfReader Origin = "reader" // Like Found, but a topicclient reader has added it. Only earlier releases allowed that.

	// Abandoned occurs only in a discard record. It is the consumer of a topic's last reader, which an operator drops.
	Abandoned Origin = "abandoned"
)

// HasNamedConsumer reports whether e is a queue whose consumer is not the default one.
func (e *Entry) HasNamedConsumer() bool { return e.SNS == nil && strings.Contains(e.Name, "@") }

// IsOn reports whether t describes the entry's topic, not a later one at its path, and has the entry's consumer.
func (e *Entry) IsOn(t *Ydb_Topic.DescribeTopicResult) bool {
	return e.ConsumerOn(t) != nil && ydb.SameTopic(e.TopicCreated, ydb.TopicID(t.GetSelf()))
}

// ConsumerOn returns the entry's consumer on the topic t. It returns nil if that is gone, even if a reader has added
// another of its name.
func (e *Entry) ConsumerOn(t *Ydb_Topic.DescribeTopicResult) *Ydb_Topic.Consumer {
	c := ydb.ConsumerOf(t, e.Consumer)
	if e.IsReplacedBy(c) {
		return nil
	}
	return c
}

// IsReplacedBy reports whether c, which has the name of the entry's consumer, is a reader's instead. c may be nil.
func (e *Entry) IsReplacedBy(c *Ydb_Topic.Consumer) bool {
	if !ydb.AddedByReader(c) || e.HasStamped(c) {
		return false
	}

	// Release 0.22 made queues of readers' consumers. A claim marks such a consumer, which hides the reader's mark. So
	// a claimed queue accepts only the marks of that release, which show again if a tool resets the queue's mark.
	mayBeOfReader := e.HasNamedConsumer() && (e.Origin == OfReader || e.Origin == "")
	return !mayBeOfReader || (e.Claimed && !ydb.HasTimedReaderMark(c))
}

// Stamp returns a read_from time, in epoch seconds, that identifies e. A drop sets it on the consumer, which reveals
// the DescribeTopic responses that are fresh. The time lies in the 1970s, so the consumer skips no message.
func (e *Entry) Stamp() int64 { return 1 + int64(e.Incarnation%(1<<28)) }

// HasStamped reports whether c has the Stamp of e, which can resemble a reader's mark. c may be nil.
func (e *Entry) HasStamped(c *Ydb_Topic.Consumer) bool {
	return c.GetReadFrom().GetSeconds() == e.Stamp()
}
