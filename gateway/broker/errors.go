package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/ydb"
	"sqsgate/partition"
)

// ErrPurged rejects a purge within the PurgeCooldown.
var ErrPurged = errors.New("the queue was purged within the last minute")

// IsGone reports whether err means that the topic or the consumer of a queue does not exist.
func IsGone(err error) bool {
	return errors.Is(err, consumer.ErrQueueGone) || errors.Is(err, partition.ErrTopicGone)
}

// Class is the reason why an operation failed. Each API has its own code and text for a class.
type Class uint8

// The error classes. "Details" names the values that Classify returns with a class.
const (
	Internal           Class = iota // the cause must not be shown to a client
	Unavailable                     // the operation may have taken effect
	Overloaded                      // too many sends are waiting
	Throttled                       // the message was not stored
	NotFound                        // the queue or its topic does not exist
	SharedConsumer                  // the YDB consumer is of the shared type; details: consumer, topic
	ServerLimit                     // details: name and value of the limit
	DatabaseLimit                   // details: the server's reason
	DiskFull                        // the embedded server's disk is full
	SchemaQuota                     // the database's quota of schema operations is used up
	DeduplicationLimit              // there is no room for more deduplication IDs
	InFlightLimit                   // the queue has too many messages in flight
	ReadOnly                        // the topic accepts no writes
	MessageRejected                 // details: the server's reason
	MetadataTooLarge                // a message's metadata exceeds YDB's limit
	SettingsRejected                // details: the server's reason
	PathRejected                    // details: the server's reason
	EntryRejected                   // the catalog cannot create or change the queue
	AttributesRejected              // details: the reason
	ShardsRejected                  // details: the reason
	InvalidName                     // the queue name is invalid
	Classes                         // the number of classes
)

// Classify returns the class of an error of the broker or its backend, and the details that a client may see.
func Classify(err error) (class Class, details []any) {
	if e, ok := errors.AsType[*catalog.SharedConsumerError](err); ok {
		return SharedConsumer, []any{e.Consumer, e.Topic}
	}
	if e, ok := errors.AsType[*catalog.LimitError](err); ok {
		return ServerLimit, []any{e.Limit, e.Value}
	}
	if e, ok := errors.AsType[*catalog.ShardsError](err); ok {
		return ShardsRejected, []any{e.Reason}
	}
	if e, ok := errors.AsType[*catalog.AttributeError](err); ok {
		return AttributesRejected, []any{e.Reason}
	}

	is := func(targets ...error) bool {
		return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
	}

	// An error can match several cases, so specific causes precede general ones.
	switch {
	case is(catalog.ErrDatabaseLimit):
		return DatabaseLimit, []any{rejectionReason(err)}
	case ydb.DiskFull(err):
		return DiskFull, nil
	case ydb.OverSchemaQuota(err):
		return SchemaQuota, nil
	case is(catalog.ErrNotFound), IsGone(err):
		return NotFound, nil
	case is(partition.ErrThrottled):
		return Throttled, nil
	case is(partition.ErrOverloaded):
		return Overloaded, nil
	case is(consumer.ErrThrottled):
		return DeduplicationLimit, nil
	case is(consumer.ErrOverLimit):
		return InFlightLimit, nil
	case is(partition.ErrReadOnly):
		return ReadOnly, nil
	case is(partition.ErrRejected):
		return MessageRejected, []any{rejectionReason(err)}
	case is(codec.ErrMetadataTooLarge):
		return MetadataTooLarge, nil
	case is(catalog.ErrRejected) && ydb.SettingsRejected(err):
		return SettingsRejected, []any{rejectionReason(err)}
	case is(catalog.ErrRejected) && ydb.Missing(err):
		return PathRejected, []any{rejectionReason(err)}
	case is(catalog.ErrRejected):
		return EntryRejected, nil
	case is(catalog.ErrInvalidName):
		return InvalidName, nil
	case retryable(err), is(catalog.ErrUnavailable, partition.ErrDenied, consumer.ErrBroken, consumer.ErrInDoubt, context.DeadlineExceeded, context.Canceled):
		return Unavailable, nil
	}
	return Internal, nil
}

// rejectionReason returns the topic server's reason for rejecting a request, shortened for display.
func rejectionReason(err error) string {
	if limit, ok := errors.AsType[*catalog.TopicLimitError](err); ok {
		return fmt.Sprintf("%s; the server reports: %s", limit.Reason, rejectionReason(limit.Err))
	}
	status, ok := errors.AsType[*ydb.Error](err)
	if !ok || status.Issues == "" {
		return "the topic's codecs or limits do not allow it"
	}
	const maxBytes = 200
	if len(status.Issues) > maxBytes {
		return status.Issues[:maxBytes] + "..."
	}
	return status.Issues
}
