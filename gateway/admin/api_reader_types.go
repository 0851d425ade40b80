package admin

import (
	"context"

	"sqsgate/gateway/operator"
)

// ReaderEditor is the part of Queues that shows and changes the Topic API readers of a queue's topic. The queue may have
// been deleted. The errors are those of Editor.
type ReaderEditor interface {
	// Readers describes the named reader, or all readers for "". It reads no message.
	Readers(ctx context.Context, queue, reader string) (*ReaderList, error)
	// ActOnReader previews or applies an action.
	ActOnReader(ctx context.Context, queue string, r ReaderRequest) (*ReaderResult, error)
}

// The actions on a reader. ReaderPeek changes nothing.
const (
	ReaderPeek = "peek"
	ReaderSeek = "seek"
	ReaderSkip = "skip"
	ReaderDrop = "drop"
)

// The targets of a seek, other than a time.
const (
	SeekOldest = "oldest"
	SeekEnd    = "end"
)

// ReaderRequest is an action on one reader.
type ReaderRequest struct {
	Action, Reader string
	Apply          bool // false for a preview
	// MessageQuery has the Partition of a peek or a skip, the Offset of a skip, and the BodyLimit. Its Since is the
	// time of a seek, and is 0 if To is SeekOldest or SeekEnd.
	MessageQuery
	To   string
	Plan string // ReaderResult.Plan of a seek's preview, which replaces To
}

// ReaderList is the response to GET /api/queues/<name>/readers.
type ReaderList struct {
	Version int `json:"version"`
	// Readers lists the readers by name. It is never null.
	Readers []Reader `json:"readers"`
}

// Reader is a consumer with which another application reads a queue's topic.
type Reader struct {
	// Name is the consumer's name in YDB.
	Name string `json:"name"`
	// Connected reports whether a read session holds one of the partitions.
	Connected bool `json:"connected"`
	ReaderBacklog
	// Partitions lists the partitions by ID. It is never null.
	Partitions []ReaderPartition `json:"partitions"`
	// LastError explains why the other fields are unknown.
	LastError string `json:"trouble"`
}

// ReaderBacklog describes the messages that a reader has not committed.
type ReaderBacklog struct {
	// Uncommitted counts the stored messages that the reader has not committed.
	Uncommitted int64 `json:"uncommitted"`
	// AgeSeconds is the age of the oldest one, or 0.
	AgeSeconds float64 `json:"age_seconds"`
	// AgeIsMinimum reports whether that message may be older, because YDB does not report its age.
	AgeIsMinimum bool `json:"age_is_minimum"`
}

// ReaderPartition is a reader's position in one partition.
type ReaderPartition struct {
	// ID is the partition's ID.
	ID int64 `json:"id"`
	// Active is false if the partition has been split.
	Active bool `json:"active"`
	// Offset is the first offset that the reader has not committed.
	Offset int64 `json:"offset"`
	// EndOffset is the offset after the last message.
	EndOffset int64 `json:"end_offset"`
	ReaderBacklog
	// WaitsFor lists the ancestors that the reader must finish first. It is never null.
	WaitsFor []int64 `json:"waits_for"`
	// Session is the name of the read session that holds the partition, or empty.
	Session string `json:"session"`
}

// ReaderResult is the response of /api/queues/<name>/readers/<action>.
type ReaderResult struct {
	Version int `json:"version"`
	// Skipped counts the uncommitted messages that the reader will not get.
	Skipped int64 `json:"skipped"`
	// Repeated counts the earlier messages that it will read again.
	Repeated int64 `json:"repeated"`
	// Moves lists the partitions in which a seek or a skip changes the offset.
	Moves []ReaderMove `json:"moves,omitempty"`
	// Message is the message of a peek or a skip, without a state.
	Message *operator.Message `json:"message,omitempty"`
	// DroppedTopic is the path of the topic, if a drop includes it.
	DroppedTopic string `json:"dropped_topic,omitempty"`
	// Plan is a token for the new offsets of a seek.
	Plan string `json:"plan,omitempty"`
}

// ReaderMove is the change of a reader's offset in one partition.
type ReaderMove struct {
	// Partition is the partition's ID.
	Partition int64 `json:"partition"`
	// From is the offset of the next message before the change.
	From int64 `json:"from"`
	// To is that offset afterwards.
	To int64 `json:"to"`
}
