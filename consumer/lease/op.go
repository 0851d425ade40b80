package lease

// OpKind is the type of an Op. The numbers are part of the journal's format.
// OpKind.traits describes each kind.
type OpKind uint8

// The ops of a partition's journal.
const (
	// OpLease: the messages [Offset, Offset+Count) were delivered at Time, until
	// Deadline; each counts one more receive.
	OpLease OpKind = 1
	// OpDelete: the messages [Offset, Offset+Count) are gone.
	OpDelete OpKind = 2
	// OpVisible: the lease of Offset ends at Deadline; Deadline 0 = it has ended.
	OpVisible OpKind = 3
	// OpMove: Offset waits for its move Sequence, to the dead-letter queue or to
	// Target.
	OpMove OpKind = 4
	// OpMoved: the moves up to Sequence are done; their messages are gone.
	OpMoved OpKind = 5
	// OpPurge: everything below Offset is gone.
	OpPurge OpKind = 6
	// OpUnmoved: the move of Offset was abandoned; the message is back in the queue.
	OpUnmoved OpKind = 7
	// OpAttempt: the receive at Time with the attempt ID Hash delivered the messages
	// [Offset, Offset+Count), which are still under its lease. Without a Hash, the op
	// continues the previous one.
	OpAttempt OpKind = 8
	// OpDuplicate: the messages [Offset, Offset+Count), written at Time, are gone,
	// because they duplicate an earlier message.
	OpDuplicate OpKind = 9
	// OpInherit: of the ancestor partition Target, whose last message was written at
	// Time, the deduplication IDs below Offset do not count.
	OpInherit OpKind = 10
	// OpAncestorDuplicate: of the ancestor partition Target the messages [Offset,
	// Offset+Count), written at Time, are duplicates.
	OpAncestorDuplicate OpKind = 11
	// OpDeadLetter is OpMove of a dead letter to the queue Target.
	OpDeadLetter OpKind = 12
	// OpReturn: the lease of Offset has ended, and its receive does not count.
	OpReturn OpKind = 13
	// OpID: the message Offset, written at Time, is the first with the deduplication ID
	// Hash, of which IDBytes are kept. Without a Hash: the IDs of earlier messages are unknown.
	OpID OpKind = 14
	// OpDelay: the messages [Offset, Offset+Count), sent at Time, of the group Hash (or
	// none), are delayed until Deadline; standard queues only.
	OpDelay OpKind = 15
	// OpBacklogID: a send stored the message Offset at Time with the deduplication ID Hash,
	// of which IDBytes are kept. The message is not loaded, and the op does not advance Judged.
	OpBacklogID OpKind = 16
	// OpCursor: the checkpoint's cursor Target is at Offset. Target 0 is the head.
	OpCursor OpKind = 17
	// OpCursorEnd: the checkpoint no longer lists the cursor Target.
	OpCursorEnd OpKind = 18
	// OpDeleteAhead and OpMoveAhead are OpDelete and OpMove for messages that were not loaded.
	OpDeleteAhead OpKind = 19
	OpMoveAhead   OpKind = 20
	// OpHide: Offset, which may not be loaded, is hidden until Deadline regardless of its delay.
	// If it was moving, the move was abandoned.
	OpHide OpKind = 21
	// OpCursorTime: nothing from the checkpoint's cursor Target on was processed before Time.
	OpCursorTime OpKind = 22
)

// OpHold is OpHide. It is unrelated to the input Hold.
//
// Deprecated: Use OpHide.
const OpHold = OpHide

// Op is one durable state change. Applying the ops in order from a snapshot always yields the
// state that wrote them.
type Op struct {
	Kind     OpKind
	Offset   int64
	Count    int64
	Time     int64 // ms since the epoch
	Deadline int64 // ms since the epoch
	Sequence uint64
	Target   uint64
	Hash     Hash
}
