package ydb

import (
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/timestamppb"

	snsentry "sqsgate/internal/sns/entry"
)

// These are the field numbers of the consumer type in newer versions of Consumer (ydb_topic.proto@005b246b).
// The generated Go code does not have them yet, so they arrive as unknown fields.
const (
	streamingConsumerType = 9
	sharedConsumerType    = 10
	keepMessagesOrder     = 10 // a field within the settings of the shared consumer type
)

// ConsumerOf returns the consumer of a described topic, or nil. topic may be nil.
func ConsumerOf(topic *Ydb_Topic.DescribeTopicResult, name string) *Ydb_Topic.Consumer {
	for _, c := range topic.GetConsumers() {
		if c.GetName() == name {
			return c
		}
	}
	return nil
}

// A Topic API reader cannot see the catalog, so the consumer itself says whether it is a queue's or a reader's. YDB has no
// field for that. It keeps two values that can serve, and gateway/catalog/FORMAT.md lists their uses:
//
//   - The attribute _version is any 32-bit number. It suits only a new consumer, because a change resets the offsets.
//   - The setting read_from can change at any time. It skips nothing if it is older than YDB.
const (
	versionAttribute = "_version"
	gatewayVersion   = "1397838663" // "SQSG"
	readerVersion    = "1397838674" // "SQSR"

	// Release 0.22 marked a reader with the time at which it began: as its _version in Unix seconds, or within this range
	// of read_from.
	firstTimedVersion                     = 1_600_000_000
	firstTimedReadFrom, lastTimedReadFrom = 100_000_000, 699_999_998

	// queueReadFrom is the read_from of a queue's consumer that has no version. It lies in 1992. A later one is no mark.
	queueReadFrom = 700_000_000
)

// GatewayMark returns the attributes of a consumer that a gateway adds for a queue or an SNS topic.
func GatewayMark() map[string]string { return map[string]string{versionAttribute: gatewayVersion} }

// AddedByGateway reports whether c has the attributes of [GatewayMark]. c may be nil.
func AddedByGateway(c *Ydb_Topic.Consumer) bool {
	return c.GetAttributes()[versionAttribute] == gatewayVersion
}

// MarkQueue returns the change that marks an existing consumer as a queue's. It replaces the consumer's read_from.
func MarkQueue(consumer string) *Ydb_Topic.AlterConsumer {
	return &Ydb_Topic.AlterConsumer{Name: consumer, SetReadFrom: &timestamppb.Timestamp{Seconds: queueReadFrom}}
}

// HasQueueMark reports whether c has the mark of [MarkQueue], which [ClearReadFrom] removes. c may be nil.
func HasQueueMark(c *Ydb_Topic.Consumer) bool { return c.GetReadFrom().GetSeconds() == queueReadFrom }

// IsQueueConsumer reports whether c has the name or a mark of a consumer of a queue or an SNS topic, which would lose the
// messages that anyone else commits with c. c may be nil.
func IsQueueConsumer(c *Ydb_Topic.Consumer) bool {
	return IsQueueConsumerName(c.GetName()) || AddedByGateway(c) || HasQueueMark(c)
}

// IsQueueConsumerName reports whether only queues and SNS topics have consumers of this name, which thus need no mark.
func IsQueueConsumerName(name string) bool {
	return name == "ydb-sqs-consumer" || name == "sqsgate" || snsentry.IsConsumer(name)
}

// ReadFrom returns the write time before which c skips messages. It is zero if the consumer's read_from is absent or a mark.
func ReadFrom(c *Ydb_Topic.Consumer) time.Time {
	if c.GetReadFrom().GetSeconds() <= queueReadFrom {
		return time.Time{}
	}
	return c.GetReadFrom().AsTime()
}

// ReaderMark returns the attributes of a consumer that package topicclient adds.
func ReaderMark() map[string]string { return map[string]string{versionAttribute: readerVersion} }

// AddedByReader reports whether c has a reader's mark, and no mark of a queue. c may be nil.
func AddedByReader(c *Ydb_Topic.Consumer) bool {
	hasMark := c.GetAttributes()[versionAttribute] == readerVersion || HasTimedReaderMark(c)
	return hasMark && !IsQueueConsumer(c)
}

// HasTimedReaderMark reports whether c has a reader's mark of release 0.22, with or without a queue's. c may be nil.
func HasTimedReaderMark(c *Ydb_Topic.Consumer) bool {
	began, _ := strconv.ParseInt(c.GetAttributes()[versionAttribute], 10, 64) // Anything but a number is no mark.
	readFrom := c.GetReadFrom().GetSeconds()
	return began >= firstTimedVersion || (readFrom >= firstTimedReadFrom && readFrom <= lastTimedReadFrom)
}

// ClearReadFrom returns the change that removes a consumer's start time.
func ClearReadFrom(consumer string) *Ydb_Topic.AlterConsumer {
	return &Ydb_Topic.AlterConsumer{Name: consumer, SetReadFrom: &timestamppb.Timestamp{}}
}

// KeptUnread returns how long the topic is certain to keep the messages that a consumer has not committed.
func KeptUnread(t *Ydb_Topic.DescribeTopicResult, consumer string) time.Duration {
	described := ConsumerOf(t, consumer)
	availability := described.GetAvailabilityPeriod().AsDuration()
	switch {
	case described.GetImportant():
		return math.MaxInt64
	case t.GetRetentionStorageMb() > 0: // YDB then ignores the retention period.
		return availability
	}
	return max(availability, t.GetRetentionPeriod().AsDuration())
}

// SupportsAvailability reports whether a topic's description proves that the server supports per-consumer retention
// (availability periods). A consumer with such a period proves it. So does a consumer with a type, because YDB
// introduced consumer types after availability periods.
//
// If the result is false after a period was set, the server has ignored the period. A stale description would still
// give true, because all YDB versions that cache descriptions report consumer types.
func SupportsAvailability(topic *Ydb_Topic.DescribeTopicResult) bool {
	return slices.ContainsFunc(topic.GetConsumers(), func(c *Ydb_Topic.Consumer) bool {
		return c.GetAvailabilityPeriod().AsDuration() > 0 || HasType(c)
	})
}

// HasType reports whether the server has described the type of the consumer.
func HasType(c *Ydb_Topic.Consumer) bool {
	_, streaming := consumerType(c, streamingConsumerType)
	return streaming || Shared(c)
}

// Shared reports whether c is a shared consumer, which only YDB's own SQS can read with. c may be nil.
func Shared(c *Ydb_Topic.Consumer) bool {
	_, streaming := consumerType(c, streamingConsumerType)
	_, shared := consumerType(c, sharedConsumerType)
	return shared && !streaming
}

// KeepsOrder reports whether c is a shared consumer that delivers the messages of a group in order.
func KeepsOrder(c *Ydb_Topic.Consumer) bool {
	settings, _ := consumerType(c, sharedConsumerType)
	encoded, _ := findField(settings, keepMessagesOrder, protowire.VarintType)
	value, _ := protowire.ConsumeVarint(encoded)
	return value != 0
}

// consumerType returns the encoded settings of the consumer type with the given protobuf field number, and reports
// whether the consumer has that type.
func consumerType(c *Ydb_Topic.Consumer, number protowire.Number) (settings []byte, found bool) {
	if c == nil {
		return nil, false
	}
	encoded, found := findField(c.ProtoReflect().GetUnknown(), number, protowire.BytesType)
	settings, _ = protowire.ConsumeBytes(encoded)
	return settings, found
}

// findField returns the encoded value of a field of an encoded message.
func findField(message []byte, number protowire.Number, kind protowire.Type) (value []byte, found bool) {
	for len(message) > 0 {
		hasNumber, hasKind, size := protowire.ConsumeField(message)
		if size < 0 {
			return nil, false
		}
		if hasNumber == number && hasKind == kind {
			_, _, tagSize := protowire.ConsumeTag(message)
			return message[tagSize:size], true
		}
		message = message[size:]
	}
	return nil, false
}
