package consumer

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer/internal/receipt"
	"sqsgate/internal/follow"
	"sqsgate/internal/shard"
	"sqsgate/internal/sns/relay"
)

// The errors of a Queue's methods. Batch methods return one per entry.
var (
	// ErrHandle means that the receipt handle is malformed or names no delivered message.
	ErrHandle = receipt.ErrInvalid
	// ErrOtherQueue means that the handle belongs to another queue, or to an earlier queue of the same name.
	ErrOtherQueue = receipt.ErrOtherQueue
	// ErrExpired means that the handle's lease has ended (FIFO queues only).
	ErrExpired = errors.New("receipt handle has expired")
	// ErrGone means that the message of a visibility change no longer exists.
	ErrGone = errors.New("message does not exist")
	// ErrTooLong means that the visibility timeout would end more than 12 hours after the receive.
	ErrTooLong = errors.New("total visibility timeout is beyond 12 hours")
	// ErrOverLimit means that the queue has reached its limit of in-flight messages.
	ErrOverLimit = errors.New("too many messages in flight")
	// ErrThrottled means that a FIFO send was rejected to keep within Options.DeduplicationBytes.
	ErrThrottled = errors.New("too many deduplication IDs within five minutes")
	// ErrBusy means that the memory limit for received messages is reached. Small responses are
	// exempt from it.
	ErrBusy = errors.New("memory limit for received messages reached")
	// ErrUnavailable means that the state could not be made durable or the topic is unreachable.
	// The outcome is unknown, and the caller may retry.
	ErrUnavailable = errors.New("queue is not available")
	// ErrBroken means that every partition of the queue or shard has a corrupt journal, or that a receive
	// cannot read any partition of a shard. It wraps ErrUnavailable, but the call had no effect, and an
	// immediate retry is useless.
	ErrBroken = fmt.Errorf("%w: no partition can be served", ErrUnavailable)
	// ErrPurgeNeedsUpgrade means that a FIFO queue has deduplication IDs that no purge can clear below format level 6.
	// It wraps ErrUnavailable, but a retry is useless until the level has risen or the IDs have expired.
	ErrPurgeNeedsUpgrade = fmt.Errorf("%w: below format level 6, a FIFO queue with recent messages cannot be purged", ErrUnavailable)
	// ErrInDoubt means that an earlier attempt may have taken effect, and a retry cannot tell whether it did.
	ErrInDoubt = errors.New("the outcome of an earlier attempt is not known")
	// ErrMoved means that another gateway owns the queue (Options.Home). The call had no effect.
	ErrMoved = errors.New("queue is served by another gateway")
	// ErrQueueGone means that the topic or its consumer does not exist.
	ErrQueueGone = errors.New("queue does not exist")
)

// Spec names one queue: a consumer of a topic, in one incarnation.
type Spec struct {
	Topic       string // absolute path
	Consumer    string
	Incarnation uint64
	FIFO        bool
	// SingleGroup puts all messages of a FIFO queue that name no group into one, instead of one for each producer ID.
	SingleGroup bool
	// Changefeed means that only a table writes to the topic.
	Changefeed bool
	// Created is when the queue was created, in Unix seconds. The queue skips a copy that is meant for another queue of the
	// topic only if it is as old as the original. With 0, it skips none.
	Created int64
	// TopicCreated distinguishes the topic from a later one at the same path (ydb.TopicID), so
	// that its state is never applied to the later one. "" = unknown.
	TopicCreated string
	// OwnJournal means that the journal's path includes the incarnation, so a late operation on
	// an earlier queue of the same name cannot affect this journal. It is false only for queues
	// that were created by older versions.
	OwnJournal bool
	// FlatJournal says that the journal lies in a directory shared by all queues, not in a
	// directory of its own.
	FlatJournal bool
	// IDSalt is the salt of the topic's message IDs; see codec.SaltedMessageID.
	IDSalt uint64
	// MayBeForeign means that another application may be reading with the consumer. Overviews then never open the
	// queue, and counts do so only to complete a move.
	MayBeForeign bool
	// Shard selects one of the queue's Shards key ranges. With at most one shard, the Spec names the whole queue.
	Shard, Shards int
	// MaxPartitions is how many active partitions the topic may get, or 0. It sizes a new journal, unless the topic has more.
	MaxPartitions int64
	Settings      Settings
	// Generations holds the purge generations of a FIFO queue. It must be set in every Spec of the queue, or in none.
	// Without it, a purge fails with ErrPurgeNeedsUpgrade for six minutes after a partition with messages has split.
	Generations Generations
	// Relay, if set, makes the queue an SNS subscription: while it is open, every message moves
	// to where Relay says. It is for the server's own use.
	Relay relay.Router
	// Follower, if set, gets every message instead of receivers, and decides what is committed. It
	// must be the same in every Spec of the queue. It is for the server's own use.
	Follower follow.Follower
}

// onOwnTopic reports whether a gateway is known to have created the topic. Only such a topic has an IDSalt.
func (s *Spec) onOwnTopic() bool { return s.IDSalt != 0 }

// keptOpen reports whether the queue works without requests. It is then never closed for being idle, and
// keeps its sessions alive.
func (s *Spec) keptOpen() bool {
	if s.Relay != nil {
		return true
	}
	return s.Follower != nil && s.Follower.Busy()
}

// keptOpenLinger is how long such a queue keeps an idle session, which saves the next message a round trip.
const keptOpenLinger = 5 * time.Minute

// journalIncarnation is the incarnation in the path of the journal, 0 = none.
func (s *Spec) journalIncarnation() uint64 {
	if s.OwnJournal {
		return s.Incarnation
	}
	return 0
}

// Settings are the queue attributes that affect the queue's consumer.
type Settings struct {
	Delay           time.Duration // DelaySeconds
	Retention       time.Duration // MessageRetentionPeriod
	MaxReceiveCount int           // of the redrive policy, 0 = none
	// DeadLetterTopic and DeadLetterConsumer name the dead-letter queue: the
	// absolute path of its topic, and its consumer.
	DeadLetterTopic    string
	DeadLetterConsumer string
	// DeadLetterTarget is TargetOf that queue. A move that has begun keeps this target if the
	// policy changes. With 0, a move follows the policy in force when it is written.
	DeadLetterTarget uint64
	SourceARN        string // this queue's ARN, recorded on the messages that it moves
	// DeduplicationPerGroup is DeduplicationScope messageGroup.
	DeduplicationPerGroup bool
	// ExpiredBefore is the write time before which messages are expired regardless of Retention:
	// they had expired when the period was raised. The zero time means no such limit.
	ExpiredBefore time.Time
	// RetentionRaised is when the period was raised. ExpiredBefore does not apply to dead letters
	// that arrived later.
	RetentionRaised time.Time
}

// ReceiveRequest asks for messages.
type ReceiveRequest struct {
	Max        int           // 1-10
	Visibility time.Duration // of these messages
	Wait       time.Duration // how long to wait for the first one; 0 = not at all
	AttemptID  string        // ReceiveRequestAttemptId, FIFO queues only
	// FirstAttempt means that no earlier receive can have had the AttemptID, which saves looking for it.
	FirstAttempt bool
	// Gone returns a channel that is closed when the client disconnects, which ends the wait
	// like a cancelled context. It may be nil.
	Gone func() <-chan struct{}
}

// Received is one delivered message, not yet decoded.
type Received struct {
	Handle        string
	Partition     int64
	Offset        int64
	Written       time.Time // when the log accepted it
	FirstReceived time.Time
	ReceiveCount  int // in this queue, this one included
	Record        codec.Record
	// UniqueSequence is for the gateway that owns the queue. It sets it if the message gets codec.UniqueSequenceNumber.
	UniqueSequence bool

	held int64 // bytes of Consumer.memory held for the whole response
}

// VisibilityChange is one entry of ChangeVisibility.
type VisibilityChange struct {
	Handle  string
	Timeout time.Duration
	// Repeated marks a retry whose earlier attempt may have taken effect. The change then does not
	// affect the lease of a later receive, and is not rejected because of that attempt's effect.
	Repeated bool
}

// Counts are the approximate numbers of messages of a queue.
type Counts struct {
	Visible  int64
	InFlight int64
	Delayed  int64
}

// Reservation is the result of checking one FIFO send against the deduplication window.
type Reservation struct {
	// Duplicate means that the message was already sent, at Partition and Offset. Otherwise
	// the caller must send it and then call Complete.
	Duplicate bool
	Partition int64
	Offset    int64

	key [16]byte
}

// Written is the position of a reserved message. If Err is set, the message may not be stored.
type Written struct {
	Partition int64
	Offset    int64
	Err       error
}

// Key returns a name for the queue, or for its shard, that is unique in its database.
func (s *Spec) Key() string { return shard.Name(s.Topic+"@"+s.Consumer, s.Shard, s.Shards) }

// SplitKey returns the topic and the consumer of a Key.
func SplitKey(key string) (topic, consumer string, ok bool) {
	key, _, _ = shard.ParseName(key)
	i := strings.LastIndexByte(key, '@') // the topic path may contain @ too
	if i < 0 {
		return "", "", false
	}
	return key[:i], key[i+1:], true
}
