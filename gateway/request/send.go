package request

import (
	"context"
	"crypto/sha256"
	"encoding/hex"

	"sqsgate/codec"
	"sqsgate/gateway/api"
	"sqsgate/gateway/broker"
	"sqsgate/partition"
)

// maxTrace bounds the X-Amzn-Trace-Id HTTP header, in bytes. Real ones have about 100.
const maxTrace = 1024

// TraceHeader returns the X-Amzn-Trace-Id header of the request. An invalid one is ignored.
func (c *Call) TraceHeader() string {
	trace := c.HTTP.Header.Get("X-Amzn-Trace-Id")
	if len(trace) > maxTrace || !codec.ValidBody([]byte(trace)) {
		return ""
	}
	return trace
}

// Send stores and traces the messages of a request.
func (c *Call) Send(ctx context.Context, b *broker.Broker, q *broker.Queue, messages []codec.Message) []broker.Sent {
	admission := partition.WriteOptions{Whole: true}

	var sent []broker.Sent
	if c.SendOutcome != nil {
		sent, *c.SendOutcome = b.SendChecked(ctx, q, messages, admission)
	} else {
		sent = b.Send(ctx, q, messages, cap(c.Body), admission)
	}

	c.traceSent(sent, messages)
	return sent
}

func (c *Call) traceSent(sent []broker.Sent, messages []codec.Message) {
	for i := range sent {
		c.TraceMessage(sent[i].MessageID, &messages[i])
	}
}

// DeduplicationID returns the ID that the client gave, or else the one derived from the body.
func DeduplicationID(given api.Text, body []byte) string {
	if given.Set {
		return given.Value
	}
	sum := sha256.Sum256(body)
	return hex.EncodeToString(sum[:])
}

// CodecAttributes converts the attributes of a request to those of a message.
func CodecAttributes(attributes []api.Attribute) []codec.Attribute {
	out := make([]codec.Attribute, len(attributes))
	for i := range attributes {
		out[i] = codec.Attribute{Name: attributes[i].Name, DataType: attributes[i].DataType, Value: attributes[i].Value}
	}
	return out
}
