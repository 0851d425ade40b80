package consumer

import "sqsgate/internal/ydb"

// Until a received message is written to its client, it is in memory in three forms: as stored,
// decoded, and encoded in the response. Consumer.memory bounds that memory over all queues. The
// caller of Receive calls Free once the messages are encoded.

const (
	// heldFactor is the number of copies of a body in memory while it is encoded.
	heldFactor = 3
	// exemptBytes is the memory that a receive may always hold, so that small responses are never
	// rejected because of large ones.
	exemptBytes = 256 << 10
)

// hold reserves memory for a message that is being delivered, and reports whether there was room.
func (pl *partitionLoop) hold(c *call, m *ydb.Message) bool {
	n := heldFactor * int64(len(m.Data))
	if !reserveReceived(pl.memory, c.held, n) {
		return false
	}
	c.held += n
	return true
}

// HoldDecoded reserves memory for a decompressed body of a response, and reports whether there was room. Free frees it
// together with the response's messages, of which there must be at least one.
func (c *Consumer) HoldDecoded(response []Received, body []byte) bool {
	var held int64
	for i := range response {
		held += response[i].held
	}

	n := int64(cap(body)) + (heldFactor-1)*int64(len(body))
	if !reserveReceived(c.memory, held, n) {
		return false
	}
	response[0].held += n
	return true
}

// MaxResponseBytes returns the limit on the encoded size of the messages in one response.
func (c *Consumer) MaxResponseBytes() int64 { return c.opts.MaxResponseBytes }

// reserveReceived reserves n more bytes for a receive that holds some already, and reports whether there was room.
func reserveReceived(memory *budget, held, n int64) bool {
	if held+n > exemptBytes {
		return memory.take(n)
	}
	memory.charge(n)
	return true
}

// freeMemory frees the memory of a call whose messages will not reach its client.
func (c *call) freeMemory(memory *budget) {
	memory.give(c.held)
	c.held = 0
}

func freeMemory(memory *budget, received []Received) {
	for i := range received {
		memory.give(received[i].held)
		received[i].held = 0
	}
}
