package lease

// Outcome is the result of a request.
type Outcome uint8

// The outcomes of Receive, Delete, Visibility and Purge.
const (
	// Done: the request took effect (or, for a Delete, had nothing left to do; for
	// a Receive, possibly without messages).
	Done Outcome = iota + 1
	// Expired: the visibility timeout of the receipt handle has ended. It occurs on FIFO queues, and with Input.OwnLease.
	Expired
	// Moving: a Delete on a standard queue; the message is on its way to another
	// queue, which may still reject it. Or an Undo whose Input.Received is not yet past.
	Moving
	// Gone: the message was deleted, purged, moved or expired, or never existed.
	Gone
	// TooLong: the visibility would end more than 12 hours after the receive.
	TooLong
	// OverLimit: a standard queue has MaxInFlight messages in flight, or an operator's edit would make the state too large.
	OverLimit
)

// EffectKind is the type of an Effect.
type EffectKind uint8

// The effects of a Step.
const (
	// Response carries the Outcome of the step's Receive, Delete, Visibility, Undo, MoveOut or Purge, and the Deliveries of a
	// Receive. Each of these inputs yields exactly one Response. The Response may be sent to a client only after the ops of this
	// step and all earlier steps are durable.
	Response EffectKind = iota + 1
	// Move asks the caller to write the message at Offset to the queue Target, under the sequence number Sequence. The
	// caller may start once the ops of this step are durable.
	Move
	// Drained reports that a partition that has split (see Ended) has no message of Group left. The caller may act on it
	// once all changes so far are durable.
	Drained
	// Oversize reports that the message at Offset has Size bytes and fits in no response. If Sequence is set, the
	// message is moving to the dead-letter queue. Otherwise it is held or, without Config.MoveOversize, was deleted.
	Oversize
	// MoveDropped reports that the message at Offset was removed during its stalled move with the number Sequence. The caller
	// may leave it out of its writes once the ops of this step are durable.
	MoveDropped
)

// Effect is an output of Step that the caller must act on. Deliveries is valid until the next Step.
type Effect struct {
	Kind       EffectKind
	Outcome    Outcome
	Deliveries []Delivery
	Offset     int64
	Sequence   uint64
	Target     uint64 // of a Move: 0 = the current dead-letter queue
	DeadLetter bool   // of a Move: the redrive policy has caused the move
	// Behind of a Move means that the move began before a restart, and that an earlier message of its FIFO group may have been
	// rejected since. Unless the target already has the message, the caller must report it as Unmovable.
	Behind   bool
	Moves    int // of a Response: how many moves began, or how many Picks were changed
	Group    Hash
	Receives uint32 // of a Move: the receive count
	// FirstReceived of a Move is the time of the first receive, in ms since the epoch; 0 = never.
	FirstReceived int64
	// Size is in bytes. For an Oversize or Move, it is the message's size, or 0 for a small message (see Small). For the
	// Answer to a Receive, it is an upper bound on the total size.
	Size int64
}

// Delivery is one message delivered by a Receive.
type Delivery struct {
	Offset int64
	// Receives is the receive count, including this delivery.
	Receives uint32
	// Pauses is how often the message has paused; see node.pauses.
	Pauses uint32
	// The times are ms since the epoch. A retry with an attempt ID leaves Received as it was.
	FirstReceived int64
	Received      int64
	Deadline      int64
}
