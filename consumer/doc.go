// Package consumer implements the receiving side of an SQS queue on a YDB topic. A topic stores only a committed
// offset per partition, whereas SQS needs a state for each message. This package keeps that state, and makes it durable
// in a second topic, the queue's journal. A lease is one delivery of a message, and lasts until its visibility timeout ends.
//
// Create one [Consumer] for the process with [New], and close it with [Consumer.Close]. For each request, get the
// [Queue] from [Consumer.Queue], which opens it (loads its state into memory) on first use. Both types are safe for
// concurrent use.
//
//   - [Queue.Receive] leases messages. Pass them to [Consumer.Free] once they are encoded.
//   - [Queue.Delete] and [Queue.ChangeVisibility] take the receipt handles of those messages.
//   - [Queue.Send] deduplicates the sends of a FIFO queue. Report other writes with [Consumer.Wrote], so that the next
//     receive sees them.
//   - [Consumer.Depth] and [Consumer.Search] inspect a queue without opening it.
//
// A lease, delete or visibility change is durable when its call succeeds. After [ErrUnavailable], the outcome is unknown
// and the caller may retry. [ErrMoved] means that another gateway owns the queue.
//
// The package is part of sqsgate's server, and its API can change in any release.
package consumer

// # Design
//
// The queue rules are in package lease, a pure state machine. This package drives it, and owns the goroutines, clocks and
// streams. It knows nothing of HTTP or SQS attribute names. Start reading at receive.go, then loop.go.
//
// # Terms
//
//	owner        the partition owner, a goroutine that serves one partition; the gateway that runs it "owns the queue"
//	machine      a partition's lease.Machine
//	op           one state change in the journal
//	load         to read a message from the topic and pass it to the machine
//	cursor       the offset of the next message to load
//	finished     a message: deleted, purged, moved or expired; a partition: split and fully committed
//	move         the transfer of a message to another queue, by dead-lettering or a move task
//	set aside    deferred: a delayed or blocked message, which loading continues past
//	incarnation  a random number that distinguishes a queue from deleted queues of the same name
//	blob         YDB's unit of storage, up to 8 MiB; a backlog read returns a whole blob
//	hold         a child partition's pause in delivering a FIFO group, while an ancestor still has messages of it
//	frontier     the partitions that are not yet committed to their ends, but whose ancestors all are
//	return       to undo a receive whose response did not reach the client
//	subqueue     in fair queuing, the list in which a noisy group's messages wait while other groups are served
//	credit       the bytes that a read session allows the server to send (flow control)
//
// # Ownership
//
// The process that owns a queue serves all its unfinished partitions, each with an owner (owner.go). Options.Home says
// which process that is, and fencing the journal keeps former owners from writing. If the Home is not coordinated, as
// with the embedded server, a process serves every queue whose YDB consumer has no other reader (ownership.go).
//
// # Layers
//
// The package has two layers. References go only down, which internal/testing/archtest checks.
//
// The upper layer serves requests. Consumer holds the open queues. A Queue runs one session (session.go) at a time,
// which watches the topology and starts an owner for each partition. The assignment (assignment.go) holds the
// partitions and their owners. newQueue (wiring.go) connects them. Search and Depth read a queue that is not open through
// storedQueue (stored.go), which writes nothing.
//
// The lower layer serves one partition. An owner (owner.go) runs one partitionLoop (loop.go) at a time. A loop fences
// the journal and recovers a lease.Machine from it. It then takes events from the mailbox, steps the machine and appends
// the changes to the journal. Any journal failure ends the loop, and the next one starts with a new fence; nothing is rolled back.
//
// The loop's methods are in the files that begin with loop_, except for those that read the data of an earlier release (migrate_).
// The files that begin with sim_ are the simulation, and those with ideal_ compare the consumer with an ideal queue.
//
// Three things cross the boundary:
//
//   - The upper layer sends events (events.go). Each kind is a type. Counts and searches are events too (loop_inspect.go).
//   - It reads the owner's status (owner_status.go), and tells the owner which offsets are written and committed.
//   - The loop gets its dependencies from loopEnv (loop_env.go). Three interfaces there stand for the session and the
//     assignment: supervisor, topologyRefresher and partitionView.
//
// Both layers use these packages, which know neither layer:
//
//	lease              the state machine of a partition; pure; uses fairness
//	journal            the durable log of that machine; uses lease
//	internal/bodies    the cache of messages
//	internal/commit    offset commits; uses topology
//	internal/dedup     the deduplication window of FIFO sends; uses lease
//	internal/fairness  the usage of message groups, and what a partition offers; pure
//	internal/fetch     reads at arbitrary offsets; uses bodies
//	internal/receipt   receipt handles; pure
//	internal/rotation  the order in which a receive asks the partitions; uses fairness
//	internal/topology  partitions and their ancestry; pure
//
// # Who may touch which state
//
//	partitionLoop, its machine  the owner's goroutine; its other goroutines post events
//	owner.draft                 the owner's goroutine, which publishes it as the status
//	status                      anyone may read a copy; others change only the fields outside servingStatus
//	mailbox                     anyone may post; the owner's goroutine takes
//	call                        its caller until it is posted, then the loop until it responds
//	mover, readahead, feed      the loop and their own goroutine, under their own mutex
//	loopEnv                     its fields are constant; each component has its own lock
//	assignment                  its methods, under assignment.mu
//	session                     its goroutines; each field says which
//
// # Opening
//
// A loop fences the journal, recovers its machine, and compares the journal with the topic (loop_open.go). A journal that
// is undecodable, has lost records or refers to offsets beyond the topic's end is corrupt. Partitions open 32 at a time
// and share one scan of the journal, and ADR 43 says which calls overlap. An idle queue is closed (close_idle.go).
//
// # Reading
//
// A partition loads about 2,000 messages ahead, but at most 64 MiB, or half of its share of the body cache. A busy one
// loads more if the round trip to YDB is long. Messages that were received before, or are set aside, do not count.
//
// The readahead (readahead.go) reads as many messages as the machine wants, and continues past delayed and blocked
// messages (loop_set_aside.go). Message bodies go into a process-wide cache (loop_bodies.go, package bodies). If the server
// has a read quota, evicted bodies are reread in the background (loop_rereader.go). Otherwise they are reread on delivery
// (loop_bodies_reread.go). All reads at arbitrary offsets go through package fetch. ADR 51 has the reasons. A large
// read may wait at the read bound, which limits the memory for the reads of all queues (read_bound.go).
//
// # Calls
//
// A call (call.go) is one request to an owner: a receive (receive.go), deletes or visibility changes
// (acknowledge.go), a purge (purge.go) or moves (move_out.go). The owner steps the machine and adds the
// call to the pending batch. The next append seals that batch, and its calls complete when the
// append is acknowledged. In front of a distant server, several appends are in flight (loop_pipeline.go).
// An empty receive completes immediately. A caller that gives up marks its call abandoned, and the
// messages leased for it become visible again.
//
// A receive with a ReceiveRequestAttemptId can span partitions. The queue's attemptTable links its parts, so that a retry
// returns all of them or none (receive_attempt.go).
//
// Long polls wait in one list per queue, in arrival order. An owner that has messages takes them
// from that list.
//
// # Splits
//
// The session serves a partition's children on the same gateway. It learns of them when the readahead reaches the
// parent's end, from a send to a child, or by polling (split_topology_watch.go). Offsets are committed only in the
// frontier (ADR 48), through a commit session, which is a read session that reads no messages.
//
// # Moves
//
// The machine starts a move when a receive would exceed maxReceiveCount, or when a move task asks for it (move_bound.go).
// The mover writes the message to its target exactly once (move_writer.go, ADR 5). A copy that returns to its original
// queue names that queue, and the topic's other queues skip it (recipient.go, ADR 56).
//
// # SNS topics
//
// An SNS topic is served as a queue with a Spec.Follower, and gets no calls. It passes its messages to the follower, which
// delivers them to the subscriptions, and it journals the follower's progress (feed.go). A queue with a Spec.Relay is a
// subscription that release 0.3 stored. It moves every message to the target that the relay chooses
// (migrate_own_consumer_sink.go).
//
// # FIFO queues
//
// ADR 7 has the rules of deduplication. A deduplication key is a hash of the deduplication ID and the purge generation
// (generation.go). Each purge raises the generation, which invalidates all earlier keys. A send (dedup_send.go) reserves its
// key in the queue's deduplication window, which the owners fill when they open their partitions (loop_dedup_window.go).
// Before a send acknowledges a duplicate, it checks that no other gateway has purged the original (dedup_proof.go).
//
// After a split, a child partition blocks the message groups that still have messages in its ancestors
// (loop_split_ancestors.go). These holds are not journaled, so after a restart the child asks its ancestors again. It also inherits their deduplication keys (loop_dedup_inherit.go). Until it has those keys, it
// accepts calls but loads nothing. All descendants share one copy of the keys (loop_dedup_shared.go).
//
// # Clocks
//
// Package clock explains how times are compared. Leases, delays and expiry use the gateway's or the server's clock,
// whichever is behind (clock.go). The server's clock is measured (clock_skew.go) before the first partition is served, and
// before an expired message is loaded (loop_clock.go). During recovery, a loop corrects journaled times from a clock that
// was ahead.
//
// # Goroutines
//
// A session and a loop start goroutines with spawn, which passes the context that ends them.
//
//   - Queue: run, until stop, and one for each write that has outlived its send.
//     Forget and Close start one for each queue that they stop, and ReleaseRejected one for each owner.
//   - session: the committer, and the receiver of its commit session; the topology refresher and the
//     poll while they have work (package ondemand); one for each call of Options.GroupsMoved; one for
//     each owner; and one for each partition that is being handed off.
//   - partitionLoop: the readahead; the journal's receiver and sender; the mover while there are moves; one
//     for each receive that waits for a reread of bodies; one for the background reread; one for a trim;
//     one that reads the deduplication keys of unloaded messages; and, in a child, one that waits for its ancestors' keys.
//     Brief ones measure the clock skew, confirm a retention period, skip an expired backlog and free expired keys.
//   - Consumer: those of its fetch.Pool, one that watches Options.Home, and those that close idle queues.
//
// An owner joins its loop's goroutines, a session joins its owners, stop joins the session, and
// Close joins everything.
//
// # Locks
//
// The lock order is Consumer.mu, assignment.mu, and then the locks of the other
// components. A broadcast may be notified under any lock. No lock is held during I/O.
// Once a queue is open, requests read the assignment without its lock. The deduplication window uses striped locks.
//
// # Invariants
//
//   - No response is sent before the journal append behind it is acknowledged, and responses follow
//     journal order. Nothing takes effect after an append that failed, even if later ones were stored.
//   - A moving message is written to its target, under the move's sequence number, after the move
//     is durable in the journal. It leaves the queue after that write, and returns to the queue
//     only if it is not in the target (move_absent.go). A stalled move can end without either (move_refused.go).
//   - A parent reports only durable state about its groups to a child.
//   - A message is dropped as a duplicate only if its partition or an ancestor has accepted the original.
//   - A purge removes no message that was sent under the new purge generation.
//   - The committed offset always follows from durable state. A partition is committed only after
//     all its ancestors, and never in a commit session that also subscribes to one of them.
//   - The journal is trimmed only below the snapshots of all partitions that share it, except
//     partitions that are finished, no longer served, and whose keys no descendant needs.
//   - A machine's clock never goes back. When the process's clock is set, the loop ends and the next one recovers a new machine.
