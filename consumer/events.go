package consumer

import (
	"sync"

	"sqsgate/consumer/internal/bodies"
	"sqsgate/consumer/journal"
	"sqsgate/consumer/lease"
)

// eventKind is the type of an event for an owner.
type eventKind uint8

const (
	eventCall           eventKind = iota + 1 // a request: call
	eventData                                // a response of the readahead
	eventReread                              // a response with bodies that were missing
	eventRereadDone                          // the rereader's read has ended; cost is the average size of its messages
	eventAck                                 // the journal acknowledged an append, or failed: ack
	eventConfigure                           // the queue's settings changed
	eventInspect                             // a function to run: inspection
	eventCatchUp                             // signal when the cursor has passed an offset: catchUp
	eventAbort                               // the epoch must end: err
	eventGroupsRequest                       // a child wants to know which groups it must hold
	eventHeld                                // the groups to hold for an ancestor
	eventFreed                               // groups to hold no longer
	eventEnded                               // the readahead has read the last message of a split partition
	eventInherited                           // what the partition inherits is known: from, or err
	eventInheritRequest                      // a child that begins wants its inheritance: inheritRequest
	eventMoved                               // the moves up to sequence are done, those in moves rejected
	eventSent                                // sends have stored messages with these deduplication IDs: sent
	eventCommitted                           // the server has reported an offset that the owner did not ask for
)

type event struct {
	kind           eventKind
	epoch          int64 // set by an epoch's own goroutines; 0 for events from outside
	call           *call
	response       bodies.Response
	cost           int64
	start          int64 // eventData: the first retained offset, or -1
	ack            journal.Ack
	inspection     *inspection
	catchUp        *catchUp
	sequence       uint64
	moves          []move
	child          *owner
	inheritRequest *inheritRequest
	from           *inheritance
	ancestor       int64 // the reporting partition
	offset         int64
	sent           []lease.BacklogID
	groups         []lease.Hash
	err            error
}

// mailboxLimit bounds the calls that wait for one owner. The other events are
// bounded by their senders.
const mailboxLimit = 1 << 14

// mailbox is an owner's queue of events. It never blocks the sender.
type mailbox struct {
	mu     sync.Mutex
	events []event
	calls  int
	closed bool
	wake   chan struct{}
}

func newMailbox() mailbox { return mailbox{wake: make(chan struct{}, 1)} }

// put adds an event. It rejects calls above the limit, and everything once the
// mailbox is closed.
func (m *mailbox) put(e event) bool {
	m.mu.Lock()
	overLimit := e.kind == eventCall && m.calls >= mailboxLimit
	if m.closed || overLimit {
		m.mu.Unlock()
		return false
	}
	if e.kind == eventCall {
		m.calls++
	}
	m.events = append(m.events, e)
	m.mu.Unlock()
	m.poke()
	return true
}

// poke wakes the owner without an event.
func (m *mailbox) poke() {
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

// take returns the queued events. buf is reused for the next ones.
func (m *mailbox) take(buf []event) []event {
	m.mu.Lock()
	defer m.mu.Unlock()
	taken := m.events
	m.events = buf[:0]
	m.calls = 0
	return taken
}

// close rejects further events and returns the remaining ones.
func (m *mailbox) close() []event {
	m.mu.Lock()
	m.closed = true
	m.mu.Unlock()
	return m.take(nil)
}
