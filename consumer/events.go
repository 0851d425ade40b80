package consumer

import (
	"sync"

	"sqsgate/consumer/journal"
	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
)

// eventKind says what an event tells an owner.
type eventKind uint8

const (
	eventCall           eventKind = iota + 1 // a request: call
	eventData                                // messages of the readahead
	eventAck                                 // the journal answered
	eventConfigure                           // the queue's settings changed
	eventLook                                // a question: inspection
	eventCatchUp                             // tell when the cursor has passed: catchUp
	eventReadaheadLost                       // the readahead cannot go on: err
	eventChildAsks                           // a child wants to know which groups it must hold
	eventHeld                                // the groups to hold for an ancestor
	eventFreed                               // groups to hold no longer
	eventEnded                               // the readahead has read the last message of a split partition
	eventInherited                           // what the partition inherits is known: from, or err
	eventInheritRequest                      // a child that begins wants its inheritance: inheritRequest
	eventAncestorPurged                      // an ancestor was purged up to offset
	eventMoved                               // the moves up to sequence are done, those in moves refused
	eventSent                                // sends have stored messages with these deduplication ids: sent
)

type event struct {
	kind           eventKind
	epoch          int64 // of what an epoch's own tasks report; 0 for calls from outside
	call           *call
	messages       []ydb.Message
	cost           int64
	start          int64 // eventData: the first retained offset, or -1
	ack            journal.Ack
	inspection     *inspection
	catchUp        *catchUp
	sequence       uint64
	moves          []move
	child          *owner
	inheritRequest *inheritRequest
	from           *ancestry
	ancestor       int64 // the partition that tells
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

// put adds an event. It refuses calls above the limit, and everything once the
// mailbox is closed.
func (m *mailbox) put(e event) bool {
	m.mu.Lock()
	if m.closed {
		m.mu.Unlock()
		return false
	}
	if e.kind == eventCall {
		if m.calls >= mailboxLimit {
			m.mu.Unlock()
			return false
		}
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

// take returns what is in the mailbox; buf is used for what comes next.
func (m *mailbox) take(buf []event) []event {
	m.mu.Lock()
	defer m.mu.Unlock()
	taken := m.events
	m.events, m.calls = buf[:0], 0
	return taken
}

// close refuses what comes from now on and returns what is left.
func (m *mailbox) close() []event {
	m.mu.Lock()
	m.closed = true
	m.mu.Unlock()
	return m.take(nil)
}
