package worker

import (
	"strconv"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsgate/codec"
)

// bodyEncoding is the system attribute that marks a base64 body: compressed or binary
// data from a Topic API writer.
const bodyEncoding = "BodyEncoding"

// Message is a received message. Fields that the server did not return are zero.
type Message struct {
	ID   string
	Body string // as received; Decode returns the original bytes
	// BodyEncoding is "" if Body is plain text. Otherwise it is base64, gzip, zstd,
	// lzop, lz4 or the name of a custom codec.
	BodyEncoding string

	GroupID         string
	DeduplicationID string
	SequenceNumber  string // FIFO only; increases within a group
	SenderID        string

	ReceiveCount  int // includes this receive
	Sent          time.Time
	FirstReceived time.Time
	Received      time.Time // by this Worker

	Attributes       map[string]types.MessageAttributeValue
	SystemAttributes map[string]string // all of them, including those parsed into the fields above

	decode func(body, encoding string) ([]byte, error)
}

// Decode returns the bytes that were written to the queue, decoding Body according to
// BodyEncoding. It uses Options.Decode; see [codec.Decode] for the default size limit
// and errors.
func (m Message) Decode() ([]byte, error) {
	if m.decode != nil {
		return m.decode(m.Body, m.BodyEncoding)
	}
	return codec.Decode(m.Body, m.BodyEncoding)
}

// size returns the bytes of the body and the attributes, as SQS counts them.
func (m Message) size() int {
	n := len(m.Body)
	for name, a := range m.Attributes {
		n += len(name) + len(aws.ToString(a.DataType)) + len(aws.ToString(a.StringValue)) + len(a.BinaryValue)
	}
	return n
}

func newMessage(raw types.Message, received time.Time, decode func(string, string) ([]byte, error)) Message {
	system := raw.Attributes
	m := Message{
		ID:               aws.ToString(raw.MessageId),
		Body:             aws.ToString(raw.Body),
		BodyEncoding:     system[bodyEncoding],
		GroupID:          system[string(types.MessageSystemAttributeNameMessageGroupId)],
		DeduplicationID:  system[string(types.MessageSystemAttributeNameMessageDeduplicationId)],
		SequenceNumber:   system[string(types.MessageSystemAttributeNameSequenceNumber)],
		SenderID:         system[string(types.MessageSystemAttributeNameSenderId)],
		Sent:             millis(system[string(types.MessageSystemAttributeNameSentTimestamp)]),
		FirstReceived:    millis(system[string(types.MessageSystemAttributeNameApproximateFirstReceiveTimestamp)]),
		Received:         received,
		Attributes:       raw.MessageAttributes,
		SystemAttributes: system,
		decode:           decode,
	}
	// An invalid count is treated as absent.
	m.ReceiveCount, _ = strconv.Atoi(system[string(types.MessageSystemAttributeNameApproximateReceiveCount)])
	return m
}

// millis parses a Unix time in milliseconds.
func millis(text string) time.Time {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return time.Time{}
	}
	return time.UnixMilli(n)
}
