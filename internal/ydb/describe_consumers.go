package ydb

import (
	"math"
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/encoding/protowire"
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

// A gateway marks the consumers that it adds with this value of the only consumer attribute that YDB stores without
// interpreting it. The value is "SQSG" as a 32-bit number. It must never be altered, because YDB resets the offsets of a
// consumer whose version changes.
const (
	versionAttribute = "_version"
	gatewayVersion   = "1397838663"
)

// GatewayMark returns the attributes of a consumer that a gateway adds for a queue or an SNS topic.
func GatewayMark() map[string]string { return map[string]string{versionAttribute: gatewayVersion} }

// AddedByGateway reports whether a gateway has added c for a queue or an SNS topic, which would lose the messages that
// anyone else commits with c. It misses the queues that were created before consumers were marked. c may be nil.
func AddedByGateway(c *Ydb_Topic.Consumer) bool {
	return c.GetAttributes()[versionAttribute] == gatewayVersion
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
