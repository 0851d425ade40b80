package payload

import (
	"fmt"
	"math"
)

// HeaderBytes is about the size of the header with which sqsload identifies a message.
const HeaderBytes = 55

// Sample describes a file of message bodies, as the JSON report stores it.
type Sample struct {
	Lines     int     `json:"lines"`
	MeanBytes float64 `json:"mean_bytes"`
}

// NewSample describes the bodies that the lines become. It returns nil if there is no line.
func NewSample(lines [][]byte) *Sample {
	if len(lines) == 0 {
		return nil
	}

	total := 0
	for _, line := range lines {
		total += max(len(line), HeaderBytes)
	}
	return &Sample{Lines: len(lines), MeanBytes: float64(total) / float64(len(lines))}
}

// Stored is what the mean message of a load costs of a partition's write speed, in bytes, with its metadata.
type Stored struct {
	Mean  float64 `json:"mean"`
	SQS   float64 `json:"sqs"`                 // if it is sent through SQS
	Topic float64 `json:"topic_api,omitempty"` // if it is written through the Topic API; 0 if none was
	// TopicShare is the fraction of the messages that goes through the Topic API.
	TopicShare float64 `json:"topic_share,omitempty"`
}

// NewStored takes the mean sizes of a body, and of a body as the Topic API writers have stored it.
func NewStored(fifo bool, bodyBytes, writtenBytes, topicShare float64) *Stored {
	s := &Stored{SQS: math.Round(bodyBytes + MetadataBytes(fifo)), TopicShare: topicShare}
	if topicShare > 0 {
		s.Topic = math.Round(writtenBytes + standardMetadataBytes) // These messages have no deduplication ID.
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
