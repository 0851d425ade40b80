package notification

import (
	"encoding/json"
	"errors"
	"slices"
	"sync"

	"sqsgate/codec"
	"sqsgate/gateway/sns/filter"
)

// SubjectAttribute is the message attribute that stores an SNS message's Subject. Subscribers and filter policies do
// not see it as an attribute, and Publish must reject the name.
const SubjectAttribute = "AWS.SNS.Subject"

// encodingAttribute is added to a message that is delivered as base64 text. It has the values of
// the SQS system attribute of the same name.
const encodingAttribute = "BodyEncoding"

// maxDecodedBytes limits decompression. No queue accepts a larger message.
const maxDecodedBytes = 1 << 20

// maxEncodedBytes limits the base64 text that is decompressed, because empty blocks cost time without ever reaching
// maxDecodedBytes. It stands for 1.5 MiB, and no compressor enlarges its input by half.
const maxEncodedBytes = 2 * maxDecodedBytes

var (
	errNoText = errors.New("the body has no valid text")
	// errForbiddenCharacters means that the body is JSON with characters that SQS does not allow.
	errForbiddenCharacters = errors.New("the body has characters that SQS does not allow")
	// errBinary means that the whole body was decoded, and is neither valid text nor JSON.
	errBinary = errors.New("the body is binary")
)

// WithSubject adds an SNS message's Subject, if it has one, to its attributes.
func WithSubject(attributes []codec.Attribute, subject string) []codec.Attribute {
	if subject == "" {
		return attributes
	}
	return append(attributes, codec.Attribute{Name: SubjectAttribute, DataType: "String", Value: []byte(subject)})
}

// Publication is a message stored in an SNS topic, with the IDs derived from its partition and offset.
type Publication struct {
	Record         codec.Record
	MessageID      string
	SequenceNumber string // used only by FIFO topics
	Millis         int64  // the record's write time, in Unix milliseconds

	decoded *content // set by Decode
}

// keptExpansion is the highest ratio of decompressed to stored size at which KeepText keeps a body.
const keptExpansion = 16

// Decode decodes the message once for all subscriptions, which must use the same Encodings. It returns the message's
// approximate size in memory.
func (p *Publication) Decode(e codec.Encodings) (bytes int) {
	c := p.content(e)
	p.decoded = c
	bytes = len(p.Record.Data)
	for _, item := range p.Record.Metadata {
		bytes += 2 * (len(item.Key) + len(item.Value))
	}
	if c.BodyEncoding != "" {
		bytes += len(c.Body)
	}
	return bytes + 64*(len(c.searched)+len(c.headers))
}

// KeepText caches the decompressed body of a decoded message for all subscriptions. The callback must first grant the
// memory. If it does not, KeepText caches nothing and returns false.
func (p *Publication) KeepText(reserve func(bytes int) bool) bool {
	c := p.decoded
	if c.BodyEncoding == "" {
		return true
	}

	limit := min(keptExpansion*(len(p.Record.Data)+64), maxDecodedBytes)
	plain, err := c.decompress(limit)
	if conclusive := limit == maxDecodedBytes || !errors.Is(err, codec.ErrTooLarge); conclusive {
		c.firstAttempt.Do(func() { c.textErr = err })
	}
	if plain != nil && !reserve(cap(plain)) {
		return false
	}
	c.plain = plain
	return true
}

// Signature returns a Bloom filter of the message's attribute values. Decode must have been called.
func (p *Publication) Signature() filter.Signature { return filter.SignatureOf(p.decoded.searched) }

// Cheap reports whether filtering the message is cheap: it is already decoded and decompressed, and has at most the given size.
func (p *Publication) Cheap(bytes int) bool {
	c := p.decoded
	if c == nil {
		return false
	}
	hasPlainBody := c.BodyEncoding == "" || c.plain != nil
	return hasPlainBody && len(p.Record.Data)+len(c.plain) <= bytes
}

// content is a decoded SNS message.
type content struct {
	codec.Message // with only the regular attributes, and without the subject among them
	headers       codec.Headers
	// received and searched combine the attributes with the headers, for receivers and for filter policies.
	received, searched []codec.Attribute

	subject string
	plain   []byte // the decompressed text, if it is kept

	firstAttempt sync.Once // sets textErr, so that subscriptions do not repeat a decompression that fails
	textErr      error
}

// content returns the decoded message, which must not be modified.
func (p *Publication) content(e codec.Encodings) *content {
	if p.decoded != nil {
		return p.decoded
	}
	c := new(content)
	c.Message, c.headers, _ = e.DecodeApart(p.Record) // invalid metadata is skipped, as in a queue
	if i := attributeIndex(c.Attributes, SubjectAttribute); i >= 0 && !c.Attributes[i].Binary() {
		c.subject = string(c.Attributes[i].Value)
		c.Attributes = slices.Delete(c.Attributes, i, i+1)
	}
	c.received, c.searched = c.headers.Merge(c.Attributes)
	return c
}

func attributeIndex(attributes []codec.Attribute, name string) int {
	return slices.IndexFunc(attributes, func(a codec.Attribute) bool { return a.Name == name })
}

// text returns the body as valid SQS text, with the given attributes. Compressed text is decompressed. Binary data, and data
// that cannot be decompressed within the limit, stays base64, and one more attribute names its encoding.
func (c *content) text(attributes []codec.Attribute) ([]byte, []codec.Attribute) {
	if c.BodyEncoding == "" {
		return c.Body, attributes
	}
	if plain, err := c.plainText(); err == nil {
		return plain, attributes
	}
	attributes = slices.DeleteFunc(slices.Clone(attributes), func(a codec.Attribute) bool { return a.Name == encodingAttribute })
	return c.Body, append(attributes, codec.Attribute{Name: encodingAttribute, DataType: "String", Value: []byte(c.BodyEncoding)})
}

// plainText returns the valid text of an encoded body, or the reason why it has none. It is safe for concurrent use.
func (c *content) plainText() (plain []byte, err error) {
	if c.plain != nil {
		return c.plain, nil
	}
	c.firstAttempt.Do(func() { plain, c.textErr = c.decompress(maxDecodedBytes) })
	if plain != nil || c.textErr != nil {
		return plain, c.textErr
	}
	return c.decompress(maxDecodedBytes) // it has succeeded before
}

// decompress returns the valid text of an encoded body. The error is codec.ErrTooLarge if the text exceeds the limit.
func (c *content) decompress(limit int) ([]byte, error) {
	plain, err := c.originalBytes(limit)
	switch {
	case err != nil:
		return nil, err
	case codec.ValidBody(plain):
		return plain, nil
	case json.Valid(plain):
		return nil, errForbiddenCharacters
	}
	return nil, errBinary
}

// originalBytes is like decompress, but does not require valid text.
func (c *content) originalBytes(limit int) ([]byte, error) {
	if len(c.Body) > maxEncodedBytes {
		return nil, errNoText
	}
	d, err := codec.NewDecoder(codec.DecoderOptions{MaxBytes: limit})
	if err != nil {
		return nil, err
	}
	return d.Decode(string(c.Body), c.BodyEncoding)
}
