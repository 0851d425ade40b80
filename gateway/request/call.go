package request

import (
	"sqsgate/consumer"
	"sqsgate/gateway/auth"
	"sqsgate/gateway/operator"
	"sqsgate/gateway/pending"
	"sqsgate/gateway/wire"
)

// Call holds the per-request state that an action needs.
type Call struct {
	auth.Request
	Event Event

	Input *wire.Input
	Body  []byte // counted against the memory budget; nil once freed
	// Undelivered, if set, is called if the response could not be written in full, and makes its messages visible
	// again. Its argument is the part that was written.
	Undelivered func(written []byte)
	// Received holds the messages of a receive. They count against the consumer's memory budget until
	// the response is encoded.
	Received []consumer.Received
	Traffic  Traffic
	// ListScope is the value of the response header definition.ListHeader, or "" for none.
	ListScope string
	// Position is the catalog's position when the action began.
	Position int64
	Need     pending.Need // what the action needs of a declared queue or SNS topic
	InFlight bool         // counted among the server's requests in flight

	NewTopic bool // the queue that the call creates had no topic

	// Only the console sets these two fields. NeedsTopic keeps CreateQueue from creating a topic, and SendOutcome
	// receives the outcome of a send, for the console to show.
	NeedsTopic  bool
	SendOutcome *operator.SendOutcome
}

// ByServer returns a call that the gateway itself makes, to apply its declarations.
func ByServer() *Call { return &Call{Request: auth.Request{Caller: auth.Server()}} }

// Auth returns what access control knows of the call.
func (c *Call) Auth() *auth.Request { return &c.Request }
