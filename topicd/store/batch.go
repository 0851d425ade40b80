package store

import (
	"encoding/binary"
	"maps"

	"github.com/cockroachdb/pebble/v2"
)

// Batch collects the writes of one group commit. It becomes durable atomically. Its methods may be called only
// from Op.Apply.
type Batch struct {
	b    *pebble.Batch
	busy *busyPartitions
	// states holds the last state of each partition in the batch, so that it is stored once however many ops
	// write to the partition.
	states map[stateKey]State
	// ids holds the write times of the deduplication IDs in the batch, which reads of the store do not see yet.
	ids map[dedupKey]int64
	// level is the format level that the batch marks the store with, or 0.
	level uint32
	// err is the first error of building the batch. Building fails only when a
	// batch outgrows 4 GiB, which the bounded queue excludes; the committer
	// treats it as a failed store.
	err error
	// freed is the size of the deleted data, as reported by the ops.
	freed int64
}

func (b *Batch) set(key, value []byte) { b.keep(b.b.Set(key, value, nil)) }

func (b *Batch) keep(err error) {
	if err != nil && b.err == nil {
		b.err = err
	}
}

// PutMessage stores m at m.Offset of the partition.
func (b *Batch) PutMessage(topic uint64, part uint32, m *Message) {
	n := m.encodedLen()
	op := b.b.SetDeferred(messageKeyLen, n)
	putMessageKey(op.Key, topic, part, m.Offset)
	if got := len(m.appendTo(op.Value[:0])); got != n {
		panic("store: message record length differs from the computed length")
	}
	b.keep(op.Finish())
}

// maxNumbersLen is the size of a version and five numbers. A buffer of a constant size needs no allocation.
const maxNumbersLen = 1 + 5*binary.MaxVarintLen64

// Producer is the stored state of a producer ID on a partition.
type Producer struct {
	SeqNo   int64 // highest sequence number written
	WriteMs int64 // time of its last write, Unix milliseconds
}

// PutProducer stores the state of a producer on the partition.
func (b *Batch) PutProducer(topic uint64, part uint32, id string, p Producer) {
	value := append(make([]byte, 0, maxNumbersLen), formatVersion)
	value = binary.AppendUvarint(value, uint64(p.SeqNo))
	value = binary.AppendUvarint(value, uint64(p.WriteMs))
	b.set(partitionKey(topic, kindProducer, part, id), value)
}

// State is the durable state of a partition.
type State struct {
	Start     int64 // first offset kept
	End       int64 // offset of the next message
	WrittenMs int64 // write time of the last message, Unix milliseconds
	Bytes     int64 // bytes of data ever written
	Dropped   int64 // bytes of data before Start
}

type stateKey struct {
	topic uint64
	part  uint32
}

// PutState stores the state of a partition. The last call for a partition in a batch wins.
func (b *Batch) PutState(topic uint64, part uint32, s State) {
	b.states[stateKey{topic, part}] = s
}

// finish writes the partition states that PutState has collected.
func (b *Batch) finish() {
	for k, s := range b.states {
		b.putState(k.topic, k.part, s)
	}
	clear(b.states)
}

func (b *Batch) putState(topic uint64, part uint32, s State) {
	value := append(make([]byte, 0, maxNumbersLen), formatVersion)
	value = binary.AppendUvarint(value, uint64(s.Start))
	value = binary.AppendUvarint(value, uint64(s.End))
	value = binary.AppendUvarint(value, uint64(s.WrittenMs))
	value = binary.AppendUvarint(value, uint64(s.Bytes))
	value = binary.AppendUvarint(value, uint64(s.Dropped))
	b.set(partitionKey(topic, kindState, part, ""), value)
}

// PutMark records how many bytes of data the partition has before an offset. Marks allow finding an offset by
// size.
func (b *Batch) PutMark(topic uint64, part uint32, offset, bytes int64) {
	b.busy.note(stateKey{topic, part})
	b.set(markKey(topic, part, offset), binary.AppendUvarint([]byte{formatVersion}, uint64(bytes)))
}

// DeleteMessages removes the messages and marks with offsets in [from, to) by range deletions. bytes is the size
// of their data.
func (b *Batch) DeleteMessages(topic uint64, part uint32, from, to, bytes int64) {
	b.free(keyRange{messageKey(topic, part, from), messageKey(topic, part, to)}, bytes)
	b.keep(b.b.DeleteRange(markKey(topic, part, 0), markKey(topic, part, to), nil))
}

// free deletes keys that are never written again, and schedules reclaiming their space.
func (b *Batch) free(r keyRange, bytes int64) {
	b.keep(b.b.DeleteRange(r.from, r.to, nil))
	b.freed += bytes
}

// DedupID is the hash of a message's deduplication id.
type DedupID [16]byte

type dedupKey struct {
	topic uint64
	part  uint32
	id    DedupID
}

// PutDedup records that a message with the ID was written at ms (Unix milliseconds).
func (b *Batch) PutDedup(topic uint64, part uint32, id DedupID, ms int64) {
	if b.ids == nil {
		b.ids = make(map[dedupKey]int64)
	}
	b.ids[dedupKey{topic, part, id}] = ms
	b.set(partitionKey(topic, kindDedup, part, string(id[:])), binary.AppendUvarint([]byte{formatVersion}, uint64(ms)))
}

// DeleteDedup deletes a deduplication ID.
func (b *Batch) DeleteDedup(topic uint64, part uint32, id DedupID) {
	b.keep(b.b.Delete(partitionKey(topic, kindDedup, part, string(id[:])), nil))
}

// PutCommit stores the committed offset of a consumer on the partition.
func (b *Batch) PutCommit(topic uint64, part uint32, consumer string, offset int64) {
	b.set(partitionKey(topic, kindCommit, part, consumer), binary.AppendUvarint([]byte{formatVersion}, uint64(offset)))
}

// DeleteCommit deletes the committed offset of a consumer on the partition.
func (b *Batch) DeleteCommit(topic uint64, part uint32, consumer string) {
	b.keep(b.b.Delete(partitionKey(topic, kindCommit, part, consumer), nil))
}

// PutChoice stores the partition that a producer ID is bound to.
func (b *Batch) PutChoice(topic uint64, producer string, part uint32) {
	b.set(topicKey(topic, kindChoice, producer), binary.AppendUvarint([]byte{formatVersion}, uint64(part)))
}

// PutEntry stores a scheme entry under its path. The value is opaque to the store.
func (b *Batch) PutEntry(path string, value []byte) { b.set(entryKey(path), value) }

// DeleteEntry removes the scheme entry.
func (b *Batch) DeleteEntry(path string) { b.keep(b.b.Delete(entryKey(path), nil)) }

// PutCounter stores the last number given to a scheme entry.
func (b *Batch) PutCounter(n uint64) {
	b.set(counterKey(), binary.AppendUvarint([]byte{formatVersion}, n))
}

// DropTopic removes all data of the topic by one range deletion. bytes is the size of its messages' data.
func (b *Batch) DropTopic(topic uint64, bytes int64) {
	maps.DeleteFunc(b.states, func(k stateKey, _ State) bool { return k.topic == topic })
	from, to := topicSpan(topic)
	b.free(keyRange{from, to}, bytes)
}
