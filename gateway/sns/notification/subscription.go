package notification

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"

	"sqsgate/codec"
	"sqsgate/gateway/sns/filter"
)

// errRejected means that SQS would reject the message. Every retry would fail in the same way.
var errRejected = errors.New("the queue rejects the message")

// maxIDBytes limits the group ID, the deduplication ID and the trace header, so that together
// they always fit into a record's metadata. Only Topic API writers can use longer IDs.
const maxIDBytes = 1024

// Subscription holds the settings that decide what a subscribed queue receives.
type Subscription struct {
	ARN      string
	TopicARN string
	FIFO     bool           // the topic is a FIFO topic
	Raw      bool           // RawMessageDelivery
	Filter   *filter.Policy // nil accepts every message
	// Endpoint is the base of the URLs in a JSON notification, such as UnsubscribeURL. It defaults to a host that does not exist.
	Endpoint  string
	Encodings codec.Encodings
}

// Queue holds the settings of the queue that a record is written to.
type Queue struct {
	FIFO         bool
	DelaySeconds int // stored with the messages of a standard queue, as on a send
}

// Matches reports whether the subscription's filter policy accepts a message. A policy on the body accepts a message
// whose body cannot be examined, because a rejection would lose it.
func (s *Subscription) Matches(p *Publication) bool {
	if s.Filter == nil {
		return true
	}
	c := p.content(s.Encodings)
	switch {
	case s.Filter.Scope() != filter.Body || c.BodyEncoding == "":
		return s.Filter.Match(c.Body, c.searched)
	case p.Record.Codec == codec.Raw:
		return s.Filter.Match(p.Record.Data, nil)
	}
	plain, err := c.plainText()
	if errors.Is(err, errForbiddenCharacters) {
		plain, err = c.originalBytes(maxDecodedBytes)
	}
	if err != nil {
		return !errors.Is(err, errBinary)
	}
	return s.Filter.Match(plain, nil)
}

// Record returns the record that delivers p to q. The record may share memory with p. The error wraps
// errRejected. As at AWS, the queue's MaximumMessageSize does not apply: the topic's limit is the effective one. Headers
// do not count toward the limit on attributes.
func (s *Subscription) Record(p Publication, q Queue) (codec.Record, error) {
	c := p.content(s.Encodings)
	if n := len(c.Attributes); s.Raw && n > codec.MaxSentAttributes {
		return codec.Record{}, fmt.Errorf("%w: raw message delivery allows %d message attributes, and the message has %d", errRejected, codec.MaxSentAttributes, n)
	}
	return s.convert(&p, c, q), nil
}

// DeadLetter returns the record for q, the subscription's dead-letter queue. It is the message that the subscribed
// queue would have received. SQS limits are not checked, because a rejection here would lose the message.
func (s *Subscription) DeadLetter(p Publication, q Queue) codec.Record {
	return s.convert(&p, p.content(s.Encodings), q)
}

// Group returns the MessageGroupId that an SNS message gets in the queue, or "".
func (s *Subscription) Group(p *Publication, q Queue) string {
	return s.header(p, p.content(s.Encodings), q).GroupID
}

// convert turns an SNS message into a queue's record.
func (s *Subscription) convert(p *Publication, c *content, q Queue) codec.Record {
	m := s.header(p, c, q)
	if !s.Raw {
		m.Body = s.envelope(p, c)
		return encode(&m)
	}
	m.Body = c.Body
	if c.BodyEncoding == "" {
		return encodeRaw(m, codec.Raw, c.Attributes, c.headers)
	}

	// The body is binary or compressed. Pass on its original bytes and codec, as if its producer had written directly to the queue.
	m.Body, _ = base64.StdEncoding.AppendDecode(nil, c.Body) // cannot fail: package codec produced this base64
	if c.BodyEncoding == s.Encodings.Name(codec.Raw) {
		return encodeRaw(m, codec.Raw, c.Attributes, c.headers)
	}
	if r := encodeRaw(m, p.Record.Codec, c.Attributes, c.headers); r.Fits() {
		return r
	}

	// Only an envelope has room for the attributes, and package codec cannot decompress the body for one.
	var attributes []codec.Attribute
	m.Body, attributes = c.text(c.Attributes)
	return encodeRaw(m, codec.Raw, attributes, c.headers)
}

// encodeRaw returns the record of a raw delivery. The body of m is in the codec bodyCodec.
func encodeRaw(m codec.Message, bodyCodec int32, attributes []codec.Attribute, headers codec.Headers) codec.Record {
	if bodyCodec == codec.Raw && len(headers) == 0 { // This usual case needs fewer allocations.
		m.Attributes = attributes
		return encode(&m)
	}

	r := encode(&m)
	r.Codec = bodyCodec
	return codec.WithAttributes(r, attributes, headers)
}

// header returns the queue's message without its body and attributes.
func (s *Subscription) header(p *Publication, c *content, q Queue) codec.Message {
	m := codec.Message{DelaySeconds: q.DelaySeconds}
	if len(c.TraceHeader) <= maxIDBytes {
		m.TraceHeader = c.TraceHeader
	}
	switch {
	case q.FIFO:
		h := codec.Peek(p.Record)
		fallback := p.MessageID // a standard topic has no order to keep
		if s.FIFO {
			fallback = codec.NoProducerGroup
		}
		m.GroupID = shorten(cmp.Or(h.Group(&p.Record, true), fallback))
		m.DeduplicationID = shorten(cmp.Or(c.DeduplicationID, p.MessageID))
		m.Deduplicated = true // deduplicating again in the queue could drop backlog messages that were published over five minutes apart
		m.DelaySeconds = -1   // the queue's current delay applies
	case !s.FIFO: // AWS passes the group to a standard queue only from a standard topic
		m.GroupID = shorten(c.GroupID)
	}
	return m
}

func shorten(id string) string {
	if len(id) <= maxIDBytes {
		return id
	}
	sum := sha256.Sum256([]byte(id))
	return hex.EncodeToString(sum[:])
}

func encode(m *codec.Message) codec.Record {
	r, err := codec.Encode(m)
	if err != nil {
		panic(fmt.Sprintf("maxIDBytes does not bound the metadata: %v", err))
	}
	return r
}
