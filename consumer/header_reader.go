package consumer

import (
	"crypto/md5"

	"sqsgate/codec"
	"sqsgate/consumer/internal/dedup"
	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
)

// headerReader reads message headers without decoding the bodies. It is not safe for concurrent use.
type headerReader struct{ items []codec.Item }

// peek returns the record of a message, valid until the next peek, its header and its
// message group.
func (p *headerReader) peek(m *ydb.Message, fifo bool) (r codec.Record, h codec.Header, group string) {
	p.items = p.items[:0]
	for _, item := range m.Metadata {
		p.items = append(p.items, codec.Item{Key: item.GetKey(), Value: item.GetValue()})
	}
	r = codec.Record{Codec: m.Codec, Data: m.Data, Metadata: p.items, ProducerID: m.ProducerID}
	h = codec.Peek(r)
	return r, h, h.Group(&r, fifo)
}

// free drops the references to peeked messages, which would keep their responses alive.
func (p *headerReader) free() { clear(p.items[:cap(p.items)]) }

// deduplicationKey is rules.deduplicationKey for a message of a FIFO queue.
func (p *headerReader) deduplicationKey(rules *rules, partition int64, m *ydb.Message) (key dedup.Key, isSend bool) {
	r, h, group := p.peek(m, true)
	return rules.deduplicationKey(partition, m.WriteTime, r, h.DeduplicationID, group)
}

// message extracts the fields of m that the machine needs, and reports whether it is a send to a FIFO queue.
func (p *headerReader) message(rules *rules, partition int64, m *ydb.Message) (msg lease.Message, isSend bool) {
	r, h, group := p.peek(m, rules.FIFO)
	msg = lease.Message{
		Offset:    m.Offset,
		WriteTime: m.WriteTime,
		SentTime:  h.SentMillis,
		Delay:     -1,
		Size:      codec.ResponseBytes(r, lease.Small(rules.opts.MaxAnswerBytes)),
		Immovable: h.DeadLetter || len(m.Data) > maxMovedBytes,
	}
	if rules.FIFO {
		msg.SentTime = 0 // a move restarts the retention period
	}
	if h.Delay >= 0 {
		msg.Delay = int64(h.Delay) * 1000
	}
	if group != "" {
		msg.Group = md5.Sum([]byte(group))
	}
	if rules.FIFO {
		msg.Deduplication, isSend = rules.deduplicationKey(partition, m.WriteTime, r, h.DeduplicationID, group)
	}
	return msg, isSend
}
