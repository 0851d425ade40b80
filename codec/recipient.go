package codec

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// Recipient names the queue that a copied message is meant for, when several queues share a topic. A
// redrive or a replay stores it when it writes a message back to its original queue, because the
// topic's other consumers have already received the original.
type Recipient struct {
	// Topic is the absolute path of the queue's topic, and Consumer is the queue's consumer.
	Topic, Consumer string
	// SentMillis is a lower bound for when the original was written to the topic, in Unix milliseconds. A
	// consumer that was added later may have missed the original.
	SentMillis int64
	// ProducerPrefix and SeqNo identify the write of the copy. The copy's producer ID begins with the prefix and a slash.
	ProducerPrefix string
	SeqNo          int64
}

// WithRecipient adds a recipient to a record that [Redriven] has returned. If the recipient does not
// fit into MaxMetadataBytes, it returns r unchanged, and every queue on the topic delivers the copy. It
// does not modify r's metadata.
func WithRecipient(r Record, to Recipient) Record {
	item := Item{
		Key:   keyRecipient,
		Value: fmt.Appendf(nil, "%s %s %d %s %d", to.Topic, to.Consumer, to.SentMillis, to.ProducerPrefix, to.SeqNo),
	}
	if items := append(slices.Clip(r.Metadata), item); fits(items) {
		r.Metadata = items
	}
	return r
}

// RecipientOf returns the recipient of a record that was read from a topic with the given sequence number. topic is an
// absolute path. It returns false if the record is meant for every consumer. That includes a record whose writer has copied
// the recipient from another record.
func RecipientOf(r Record, topic string, seqNo int64) (Recipient, bool) {
	value := r.text(keyRecipient)
	if value == "" {
		return Recipient{}, false
	}

	to, valid := parseRecipient(value)
	sameWrite := to.Topic == topic && to.SeqNo == seqNo && strings.HasPrefix(r.ProducerID, to.ProducerPrefix+"/")
	if !valid || !sameWrite {
		return Recipient{}, false
	}
	return to, true
}

// MaySkip reports whether a consumer of the topic may skip a redriven or replayed copy. That is the case if the consumer is
// not the recipient and existed when the original was sent. created is when the consumer was added, in Unix seconds, or 0 if
// that is not known.
func (to Recipient) MaySkip(consumer string, created int64) bool {
	return consumer != to.Consumer && created > 0 && created <= to.SentMillis/1000
}

func parseRecipient(value string) (Recipient, bool) {
	const count = 5
	fields := strings.SplitN(value, " ", count)
	if len(fields) < count || slices.Contains(fields, "") {
		return Recipient{}, false
	}

	sent, valid := parseNumber([]byte(fields[2]), maxMillis)
	seqNo, err := strconv.ParseUint(fields[4], 10, 64) // A sequence number can have more digits than parseNumber accepts.
	if !valid || err != nil || seqNo > math.MaxInt64 {
		return Recipient{}, false
	}
	return Recipient{Topic: fields[0], Consumer: fields[1], SentMillis: sent, ProducerPrefix: fields[3], SeqNo: int64(seqNo)}, true
}
