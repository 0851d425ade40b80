package dedup

import (
	"crypto/md5"
	"encoding/binary"
	"time"

	"sqsgate/consumer/lease"
)

// Interval is the deduplication interval of SQS: how long a key makes later messages duplicates.
const Interval = 5 * time.Minute

// Key is a hash of a deduplication ID and its scope. The zero Key belongs to a message that is never a duplicate.
type Key = lease.Hash

// Position is the place of a message in the topic.
type Position struct{ Partition, Offset int64 }

// Entry is the key of a stored message.
type Entry struct {
	Key Key
	Position
	Time int64 // when the deduplication interval begins, ms since the epoch
}

// Journals store keys, so the hash input must not change. For a send with purge generation 0, the input begins with the
// length of the ID, which is never 0. Every other input begins with 0 and one of these tags.
const (
	tagGeneration = 1
	tagPartition  = 2
	tagOtherQueue = 3
	tagLibrary    = 4
)

// keyInputBytes fits the longest ID and group that AWS allows.
const keyInputBytes = 2*128 + 2 + 4*binary.MaxVarintLen64

// SendKey returns the key of a message that was sent through the SQS API. generation is the queue's purge generation, which
// changes with each purge. group is "" unless DeduplicationScope is messageGroup.
func SendKey(generation uint64, id, group string) Key {
	var input [keyInputBytes]byte
	if generation == 0 {
		return hash(input[:0], id, group)
	}
	prefix := append(input[:0], 0, tagGeneration)
	return hash(binary.AppendUvarint(prefix, generation), id, group)
}

// OtherKey returns the key of a message that was not written by an SQS send. It differs from the keys of all sends
// and of other partitions.
func OtherKey(partition int64, id, group string) Key {
	var input [keyInputBytes]byte
	prefix := append(input[:0], 0, tagPartition)
	return hash(binary.AppendVarint(prefix, partition), id, group)
}

// LibraryKey returns the key of a message of package topicclient. It always includes the group, because the writer knows no
// queue's DeduplicationScope. It differs from the keys of all sends, but not between partitions, so it holds across a split.
// generation is the queue's purge generation when the message is loaded: a purge
// that has reached only a parent partition must not leave the IDs of the purged messages in effect in a child.
func LibraryKey(generation uint64, id, group string) Key {
	var input [keyInputBytes]byte
	prefix := append(input[:0], 0, tagLibrary)
	return hash(binary.AppendUvarint(prefix, generation), id, group)
}

// OtherQueueKey returns the key of a message that was sent to another queue of the topic. That queue has already deduplicated it, by
// its own DeduplicationScope and purges. So the key matches only repeated writes of the same send in this partition.
func OtherQueueKey(partition int64, incarnation, generation uint64, id, group string) Key {
	var input [keyInputBytes]byte
	prefix := append(input[:0], 0, tagOtherQueue)
	prefix = binary.AppendVarint(prefix, partition)
	prefix = binary.AppendUvarint(prefix, incarnation)
	prefix = binary.AppendUvarint(prefix, generation)
	return hash(prefix, id, group)
}

func hash(input []byte, id, group string) Key {
	if id == "" {
		return Key{}
	}
	input = binary.AppendUvarint(input, uint64(len(id)))
	input = append(input, id...)
	input = append(input, group...)
	return md5.Sum(input)
}
