// Package ledger checks a queue's delivery guarantees from what its clients observe. No acknowledged
// message may be lost, be with two receivers at once, or be redelivered after an acknowledged delete.
// A group's messages must arrive in order, at one receiver at a time. Create a [Ledger], record each
// send, receive and delete, and call [Ledger.Result].
//
// A client sees responses, not the moments at which the server acted. Each rule therefore counts only
// violations that no timing can explain. A lease is certainly held from the arrival of the receive's
// response until one visibility timeout after its request was sent. A delete frees the group as soon as it
// starts, but never permits another delivery of its message.
//
// A Ledger is safe for concurrent use. It has one lock per producer for the messages and one per group
// for the lease, and never holds both. It uses 16 bytes per undeleted message, plus 24 bytes per 1,024
// deleted messages. Each producer also keeps 16 KiB for its recently deleted messages.
//
// Older deleted messages are judged in ranges of 1,024, so two violations can go unreported unless every message
// of the range was received once and deleted within its lease. One is a deleted message in the dead-letter queue.
// The other is a deleted message in a receive that began before the last delete of its range.
//
// Several processes may share a load. Each keeps its own ledger, and [Join] combines their traces to
// find violations that no single process can detect.
package ledger
