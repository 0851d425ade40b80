// Package lease is the state machine of one partition of a queue. It tracks which messages are
// visible, delayed, leased (in flight) or gone (deleted, purged, moved or expired).
//
// The caller passes one Input at a time to Step and carries out the returned
// Effects. No input blocks: the caller keeps the long polls and checks Ready. The package does no
// I/O, starts no goroutine and reads no clock. Times are milliseconds since the Unix epoch and
// identities are numbers; bodies, receipt handles and names never appear. A Machine is not safe
// for concurrent use.
//
// A message is loaded once the caller has read it from the log (the topic partition) and passed it to the
// machine. The cursor is the offset of the next message to load. A move transfers a message to another
// queue, by dead-lettering or a move task.
//
// Each step describes its durable changes as Ops, which the caller appends to a journal.
// To recover, call Restore with the last snapshot, Apply the later ops, call
// Recovered, and Load the log from Cursor. Clients cannot tell the result from the original
// machine, except by the order of redeliveries, and by what depends on a message's earlier pauses.
//
// The inputs Hold, HoldOnly and Ended are not journaled, so the caller must repeat them after a restart.
//
// The package is part of sqsgate's server, and its API can change in any release.
package lease

// # Rules
//
// A message is deliverable when it is visible (not leased, delayed or moving) and, on a FIFO
// queue, no earlier message of its group is invisible. A group also waits while any of its messages is
// moving, because the target may reject that message. On a FIFO queue, all messages without a group form one group. The
// scripts in testdata show the rules one by one.
//
// A response ends before the message that would make it exceed Config.MaxBytes. A message that
// exceeds the limit on its own is dead-lettered or held (oversize.go).
//
// A FIFO receive with an attempt ID can be retried (attempt.go). A FIFO group can be blocked until a parent partition has no
// more messages of that group (hold.go). A standard queue is fair among its message groups, called tenants (tenant.go). An
// operator can delete or move any message, or make it visible (edit.go). A move task takes only the messages below an offset
// (bound.go). A client can undo its receive (undo.go), and pause the message (pause.go).
//
// Loading continues past delayed and blocked messages (aside.go), and past redeliveries (retry.go). The caller may restrict
// receives to the messages whose bodies it has cached (unread.go), and Order tells it which bodies to keep (order.go).
//
// # State
//
//	base ......... commit offset ............. cursor ...................
//	      gone          |    window (records)    |    ahead (journal)
//
// Between the commit offset and the cursor, each message that is not gone has a 24-byte record
// in a chunk of 64. Empty chunks are freed and sparse chunks are packed. Beyond the cursor, the
// machine knows only what it recovered from the journal after a restart.
//
// Deadlines, receive counts and receive times are in a 48-byte node. Only messages that are
// invisible, were received or have paused have a node; delayed messages of a standard queue have none
// (delayed.go). A node is in at most one list: a slot of the timing wheel, or a redelivery list of
// a standard queue.
//
// A FIFO group is a list linked through the records. A group whose first message is visible is
// in a ready list, unless it waits for a parent partition. On a standard queue, the same links form a
// tenant's subqueue. Messages are parked there while their tenant is noisy, so that other tenants go first.
// Each tenant has a second list for the messages whose bodies must be reread.
//
// Every operation is O(1) in the number of loaded messages, except Purge, Snapshot, Hold, HoldOnly,
// Sweep, raising the retention period and changing a FIFO delay, which scan the messages or their
// groups. A receive may park more messages than it delivers, but parks each only once.
//
// # Durability
//
// Groups, retention, FIFO delays and the deduplication rule follow from the log and the Config,
// and are not journaled. These facts are journaled although they derive from the log:
//
//   - The removal of a duplicate, because the IDs that prove it expire. A message that was loaded
//     before a restart and is not journaled as a duplicate was the first with its ID. What a
//     partition inherits from its ancestors (ancestor.go) is journaled for the same reason.
//   - Deduplication IDs, and the delayed messages of standard queues, because reading them again
//     would mean reading the bodies.
//   - In snapshots, the sent time and group of messages that are in flight, deferred or scattered, so that
//     a restart need not read them (recorded.go).
//
// # Invariants
//
//   - CommitOffset never decreases, and no message below it is ever delivered.
//   - A message that has expired stays gone, even if the retention period is raised. After
//     RequireConfirmation, a message expires only once Confirm covers it.
//   - A message is redelivered only at or after its current deadline.
//   - The receive count grows by one per delivery that is not undone, up to 4095.
//   - While a receive can be retried by its attempt ID, all its messages are still leased by that receive.
//   - At most eighteen tenants are noisy, and their parked messages are visible.
//   - Time never goes back: a Step with an earlier now runs at the latest time seen. After a clock
//     was set back, the caller recovers a new machine and corrects its times (rewind.go).
//   - Write times come from the server's clock. Even if that is ahead, no message waits longer than its delay.
//   - Move sequence numbers increase and are consecutive within a step. Move effects are emitted in that order.
