package consumer

import "sqsgate/internal/ydb"

// What is received is in memory several times until it is written to its client: as the log
// has it, decoded, and as the answer has it. Consumer.memory bounds that over all queues;
// the caller of a receive calls Release when its messages are encoded.

const (
	// heldFactor is how often a body is in memory while it is encoded.
	heldFactor = 3
	// freelyHeld is what a receive may hold in any case: small answers are never refused
	// because of large ones.
	freelyHeld = 256 << 10
)

// hold reserves the memory of a message that is handed out; false = there is none.
func (ep *epoch) hold(c *call, m *ydb.Message) bool {
	n := heldFactor * int64(len(m.Data))
	memory := ep.memory
	switch {
	case c.held+n <= freelyHeld:
		memory.charge(n)
	case !memory.take(n):
		return false
	}
	c.held += n
	return true
}

// release gives back what a call holds whose messages do not reach its client.
func (p *process) release(of *call) {
	p.memory.give(of.held)
	of.held = 0
}

// Release says that the messages of a Receive are not needed any more.
func (c *Consumer) Release(received []Received) { c.releaseMemory(received) }

func (p *process) releaseMemory(received []Received) {
	for i := range received {
		p.memory.give(received[i].held)
		received[i].held = 0
	}
}
