package payload

import (
	"fmt"
	"math"

	"sqsgate/codec"
)

// HeaderBytes is about the size of the header with which sqsload identifies a message.
const HeaderBytes = 55

// Sample describes a file of messages, as the JSON report stores it.
type Sample struct {
	Lines     int     `json:"lines"`
	MeanBytes float64 `json:"mean_bytes"` // of the bodies

	// sqsMetadata and topicMetadata are the mean bytes that the lines add to a stored body and the usual metadata.
	sqsMetadata, topicMetadata float64
}

// NewSample describes the messages that the lines become. It returns nil if there is no line.
func NewSample(lines []Line) *Sample {
	if len(lines) == 0 {
		return nil
	}

	var bodies, sqs, topic int
	for _, l := range lines {
		bodies += max(len(l.Body), HeaderBytes)

		// The usual metadata of an SQS send includes a deduplication ID. A Topic API writer counts an envelope as a body.
		metadata, envelope := storedBytes(&codec.Message{Attributes: l.Attributes, TraceHeader: l.TraceHeader, DelaySeconds: -1})
		id, _ := storedBytes(&codec.Message{DeduplicationID: l.DeduplicationID, DelaySeconds: -1})
		sqs += metadata + envelope
		topic += metadata + id
	}

	count := float64(len(lines))
	return &Sample{Lines: len(lines), MeanBytes: float64(bodies) / count, sqsMetadata: float64(sqs) / count, topicMetadata: float64(topic) / count}
}

// storedBytes returns the size of the metadata of a message without a body, and that of the envelope which holds large
// attributes.
func storedBytes(m *codec.Message) (metadata, envelope int) {
	const framing = 6 // of a metadata item

	record, _ := codec.EncodeWithHeaders(m) // What cannot be encoded cannot be sent either, which the load reports.
	for _, item := range record.Metadata {
		metadata += len(item.Key) + len(item.Value) + framing
	}
	return metadata, len(record.Data)
}

// Metadata returns the mean bytes that the attributes add to a message that is sent through each API. s may be nil.
func (s *Sample) Metadata() (sqs, topic float64) {
	if s == nil {
		return 0, 0
	}
	return s.sqsMetadata, s.topicMetadata
}

// Stored is what the mean message of a load costs of a partition's write speed, in bytes, with its metadata.
type Stored struct {
	Mean  float64 `json:"mean"`
	SQS   float64 `json:"sqs"`                 // if it is sent through SQS
	Topic float64 `json:"topic_api,omitempty"` // if it is written through the Topic API; 0 if none was
	// TopicShare is the fraction of the messages that goes through the Topic API.
	TopicShare float64 `json:"topic_share,omitempty"`
}

// NewStored takes the mean sizes of a body with its attributes, as SQS senders and Topic API writers have stored it.
func NewStored(fifo bool, bodyBytes, writtenBytes, topicShare float64) *Stored {
	s := &Stored{SQS: math.Round(bodyBytes + MetadataBytes(fifo)), TopicShare: topicShare}
	if topicShare > 0 {
		s.Topic = math.Round(writtenBytes + standardMetadataBytes) // These messages need no deduplication ID.
	}
	s.Mean = math.Round(topicShare*s.Topic + (1-topicShare)*s.SQS)
	return s
}

// String returns a sentence.
func (s *Stored) String() string {
	text := fmt.Sprintf("A message is stored as about %.0f bytes, including metadata", s.Mean)
	switch s.TopicShare {
	case 0:
		return text + "."
	case 1:
		return text + ". All messages go through the Topic API."
	}
	return fmt.Sprintf("%s: %.0f for the %.3g%% that go through the Topic API, and %.0f for the others.", text, s.Topic, 100*s.TopicShare, s.SQS)
}
