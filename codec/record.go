package codec

// Codec numbers of the Topic API.
const (
	Raw  int32 = 1
	Gzip int32 = 2
	Lzop int32 = 3
	Zstd int32 = 4
	// Envelope marks a record whose data holds attributes or headers before the body,
	// because they do not fit into 4096 bytes of metadata. See envelope.go.
	Envelope int32 = 10077
)

// MaxMetadataBytes is YDB's limit for the keys and values of one message's
// metadata, in bytes.
const MaxMetadataBytes = 4096

// maxMetadataItems is YDB's limit on the number of one message's metadata items.
const maxMetadataItems = 1000

// Item is one metadata item of a topic message.
type Item struct {
	Key   string
	Value []byte
}

// Record is one topic message, as a Topic API writer sends it and a reader receives it.
type Record struct {
	Codec    int32
	Data     []byte
	Metadata []Item
	// ProducerID is set on records that were read; Encode leaves it empty.
	ProducerID string
}

// Compressed reports whether a writer has compressed the data, or encoded it with a custom codec.
func (r *Record) Compressed() bool { return r.Codec != 0 && r.Codec != Raw && r.Codec != Envelope }

// Attribute is one SQS message attribute. Value holds the UTF-8 text of String
// and Number attributes and the raw bytes of Binary ones.
type Attribute struct {
	Name     string
	DataType string
	Value    []byte
}

// Message is an SQS message, as sent or as received.
type Message struct {
	Body       []byte
	Attributes []Attribute

	GroupID         string
	DeduplicationID string
	// PrivateDeduplication stores the deduplication ID under a key that YDB does not use
	// for its own deduplication.
	PrivateDeduplication bool
	// Deduplicated means that an SNS topic has already applied the deduplication ID. Receivers
	// see the ID, but neither the queue nor YDB deduplicates by it.
	Deduplicated bool
	// DelaySeconds is the delay of this message, -1 when none was given.
	DelaySeconds int
	TraceHeader  string
	SenderID     string

	// Set on messages that were moved from another queue.
	MessageID           string
	SentMillis          int64
	DeadLetterSource    string
	ReceiveCount        int
	FirstReceivedMillis int64

	// BodyEncoding is set by Decode when Body is base64 of the stored bytes:
	// gzip, lzop, zstd, base64, or the name or number of a custom codec.
	BodyEncoding string
}
