package broker

import (
	"errors"

	"sqsgate/consumer"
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

// The error classes. "Details" names the values that Classify returns with a class. Gateways exchange the
// numbers, so add a new class last.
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

// Classify returns the class of an error of the broker or its backend, and the details that a client may see. The
// result is the same on the gateway that owns the queue and on one that has forwarded the operation.
func Classify(err error) (class Class, details []any) {
	if e, ok := errors.AsType[*ownersError](err); ok {
		return e.class, e.details
	}

	for _, row := range errorTable {
		if !row.matches(err) {
			continue
		}
		if row.details != nil {
			details = row.details(err)
		}
		return row.class, details
	}
	return Internal, nil
}
