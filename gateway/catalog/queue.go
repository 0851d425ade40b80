package catalog

import (
	"errors"
	"time"
)

var (
	// ErrNotFound means that there is no queue of this name.
	ErrNotFound = errors.New("queue does not exist")
	// ErrUnavailable means that the topic server or the catalogue could not be reached in
	// time. A change may have been made or not; the call may be repeated.
	ErrUnavailable = errors.New("catalogue is not available")
	// ErrInvalidName means that the name cannot be one of a topic and a consumer.
	ErrInvalidName = errors.New("queue name is not valid")
	// ErrRefused means that the topic server does not accept the settings that the
	// attributes ask for, or the path is taken by something else than a topic.
	ErrRefused = errors.New("topic settings are refused")
)

// Queue is one queue as of one moment. Its maps are shared: never change them.
type Queue struct {
	// Name as clients say it: "orders", "dir/orders@c", "a.fifo".
	Name string
	// Topic is the absolute path of the queue's topic.
	Topic string
	// Consumer is the queue's consumer on the topic.
	Consumer string
	// TopicCreated distinguishes the topic from a later one at the same path; "" when the
	// server does not say.
	TopicCreated string
	FIFO         bool
	// OwnJournal: the path of the queue's journal names its incarnation. Those made
	// before it did have the path of the name's journal still.
	OwnJournal bool
	// FlatJournal reports that the journal lies in a directory shared by all queues, not in a
	// directory of its own. It is fixed when the queue is created.
	FlatJournal bool
	// IDSalt makes the IDs of the topic's messages differ from those of any other topic at the
	// same path; see codec.SaltedMessageID. It is 0 for topics that other applications or
	// earlier versions created.
	IDSalt uint64
	// ExpiredBefore is the write time before which messages stay expired, although the retention
	// period has been raised since. It is zero if the period was never raised.
	ExpiredBefore time.Time
	// RetentionRaised is the time of the change that set ExpiredBefore. A dead letter that arrives
	// later has not expired, although it keeps an earlier send time.
	RetentionRaised time.Time
	// Changefeed reports that the topic is a changefeed of a table.
	Changefeed bool
	// Incarnation is random and new when the queue, or its topic, was made again.
	Incarnation uint64
	// DeduplicationScope of a FIFO queue is the one it was created with, "queue" or
	// "messageGroup". Setting the attribute later changes what is shown, and no
	// more: so AWS was seen to do it.
	DeduplicationScope string
	// Created and Modified are epoch seconds. Modified is the last change of
	// attributes.
	Created  int64
	Modified int64
	// Attributes as they were set, in canonical text; what was never set is not
	// there.
	Attributes map[string]string
	Tags       map[string]string
}
