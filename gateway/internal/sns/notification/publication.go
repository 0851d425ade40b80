package notification

import (
	"slices"

	"sqsgate/codec"
)

// SubjectAttribute is the message attribute that stores the Subject of a publication. Subscribers
// and filter policies do not see it as an attribute, and Publish must reject the name.
const SubjectAttribute = "AWS.SNS.Subject"

// encodingAttribute is added to a message that is delivered as base64 text. It has the values of
// the SQS system attribute of the same name.
const encodingAttribute = "BodyEncoding"

// maxDecodedBytes limits decompression. No queue accepts a larger message.
const maxDecodedBytes = 1 << 20

// WithSubject adds the Subject of a publication, if it has one, to its attributes.
func WithSubject(attributes []codec.Attribute, subject string) []codec.Attribute {
	if subject == "" {
		return attributes
	}
	return append(attributes, codec.Attribute{Name: SubjectAttribute, DataType: "String", Value: []byte(subject)})
}

// Publication is a record of an SNS topic, with the values that derive from its position.
type Publication struct {
	Record         codec.Record
	MessageID      string
	SequenceNumber string // used only by FIFO topics
	Millis         int64  // the record's write time, in Unix milliseconds
}

// content is a decoded publication.
type content struct {
	codec.Message // without the subject among its attributes
	subject       string
}

func decode(e codec.Encodings, r codec.Record) content {
	var c content
	c.Message, _ = e.Decode(r) // invalid metadata is skipped, as in a queue
	if i := attributeIndex(c.Attributes, SubjectAttribute); i >= 0 && !c.Attributes[i].Binary() {
		c.subject = string(c.Attributes[i].Value)
		c.Attributes = slices.Delete(c.Attributes, i, i+1)
	}
	return c
}

func attributeIndex(attributes []codec.Attribute, name string) int {
	return slices.IndexFunc(attributes, func(a codec.Attribute) bool { return a.Name == name })
}

// text returns the message as valid SQS text. Compressed text is decompressed. Binary data, and data
// that cannot be decompressed within the limit, stays base64, and an attribute names its encoding.
func (c *content) text() (body []byte, attributes []codec.Attribute) {
	if c.BodyEncoding == "" {
		return c.Body, c.Attributes
	}
	if d, err := codec.NewDecoder(codec.DecoderOptions{MaxBytes: maxDecodedBytes}); err == nil {
		if plain, err := d.Decode(string(c.Body), c.BodyEncoding); err == nil && codec.ValidBody(plain) {
			return plain, c.Attributes
		}
	}
	attributes = slices.DeleteFunc(slices.Clone(c.Attributes), func(a codec.Attribute) bool { return a.Name == encodingAttribute })
	return c.Body, append(attributes, codec.Attribute{Name: encodingAttribute, DataType: "String", Value: []byte(c.BodyEncoding)})
}
