package fanout

import (
	"bytes"
	"strings"

	"sqsgate/consumer/follow"
)

const (
	// chunkBytes is the target size of a cache entry, before decoding. Reads are split into entries because one decoded
	// read can be larger than the whole cache.
	chunkBytes = 1 << 20
	// Decompressed bodies of backlog messages are cached only while the cache is less than 1/backlogTextShare full.
	backlogTextShare = 4
)

// splitBatches splits batches so that each part fits into one chunk.
func splitBatches(batches []follow.Batch) (parts []follow.Batch) {
	for _, b := range batches {
		for n := chunkLength(b.Messages); n < len(b.Messages); n = chunkLength(b.Messages) {
			next := b.Messages[n].Offset
			parts = append(parts, follow.Batch{From: b.From, To: next, Messages: b.Messages[:n]})
			b.From = next
			b.Messages = b.Messages[n:]
		}
		parts = append(parts, b)
	}
	return parts
}

func chunkLength(messages []follow.Message) (n int) {
	for size := 0; n < len(messages) && size < chunkBytes; n++ {
		size += recordBytes(&messages[n].Record)
	}
	return n
}

// newChunk copies and decodes a batch of SNS messages. The caller must add the result to the cache.
func (d *dispatcher) newChunk(b *follow.Batch) *chunk {
	o := &d.topic.opts
	k := &chunk{from: b.From, to: b.To, removed: b.Removed, cheap: true, bytes: recordOverhead, publications: make([]Publication, len(b.Messages))}
	for i, m := range b.Messages {
		// Copy the data, because a slice of it would keep the whole read response in memory.
		m.Record.Data = bytes.Clone(m.Record.Data)
		m.Record.ProducerID = strings.Clone(m.Record.ProducerID)
		for j := range m.Record.Metadata {
			m.Record.Metadata[j].Value = bytes.Clone(m.Record.Metadata[j].Value)
		}
		p := &k.publications[i]
		p.Offset = m.Offset
		p.Record = m.Record
		p.Millis = m.Millis
		p.MessageID = o.MessageID(d.ID, m.Offset)
		k.bytes += int64(p.Decode(o.Encodings) + recordOverhead)
		p.signature = p.Signature()
	}

	d.keepTexts(k)
	d.cache.shareBodies(k, d.topic.roster.bodyFields())
	for i := range k.publications {
		k.cheap = k.cheap && k.publications[i].Cheap(cheapPublication)
	}
	return k
}

// keepTexts caches the decompressed bodies of a chunk's messages while there is room. Each body is charged to the cache
// immediately, because all partitions may do this at the same time.
//
// Bodies of recent messages may evict other chunks, because every up-to-date subscription is about to need them. Bodies
// of older messages evict nothing, because decompressing again is cheaper than reading again.
func (d *dispatcher) keepTexts(k *chunk) {
	reserve := func(size int) (granted bool) {
		needed := int64(size)
		if d.isLate(k.publications[len(k.publications)-1].Millis) {
			granted = d.cache.tryReserveUnused(needed, d.cache.limit/backlogTextShare-needed)
		} else {
			granted = k.bytes < d.cache.limit/2 && d.cache.tryReserve(needed, d.cache.limit-needed)
		}

		if granted {
			k.reserved += needed
			k.bytes += needed
		}
		return granted
	}

	for i := range k.publications {
		if !k.publications[i].KeepText(reserve) {
			return
		}
	}
}
