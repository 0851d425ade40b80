package catalog

import (
	"fmt"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/encoding/protowire"
)

// SharedConsumerError means that the queue's consumer is a shared consumer. YDB delivers the
// messages of such a consumer itself, and no other client can read with it.
type SharedConsumerError struct {
	Topic    string // absolute path
	Consumer string
}

func (e *SharedConsumerError) Error() string {
	return fmt.Sprintf("consumer %s of topic %s is a shared consumer, which YDB serves itself: choose another with --consumer, or name the queue TOPIC@CONSUMER", e.Consumer, e.Topic)
}

// Is matches ErrRejected, so that a partly created queue with this consumer is rolled back.
func (e *SharedConsumerError) Is(target error) bool { return target == ErrRejected }

// These are the field numbers of the consumer type in newer versions of Consumer. The published
// protocol does not have them yet, so they arrive as unknown fields.
const (
	streamingConsumerType = 9
	sharedConsumerType    = 10
)

// shared reports whether c is a shared consumer.
func shared(c *Ydb_Topic.Consumer) bool {
	if c == nil {
		return false
	}
	found := false
	for rest := c.ProtoReflect().GetUnknown(); len(rest) > 0; {
		number, kind, n := protowire.ConsumeField(rest)
		if n < 0 {
			return false
		}
		switch {
		case number == streamingConsumerType:
			return false
		case number == sharedConsumerType && kind == protowire.BytesType:
			found = true
		}
		rest = rest[n:]
	}
	return found
}
