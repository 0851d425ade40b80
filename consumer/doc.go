// Package consumer implements the receiving side of an SQS queue on a topic. It delivers single
// messages under leases (visibility timeouts) and records the leases durably in a journal.
//
// Create one [Consumer] for the process with [New], and close it with [Consumer.Close]. For each request, get the
// [Queue] from [Consumer.Queue], which opens it on first use. Both types are safe for concurrent use.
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
// The package is designed for sqsgate's own server. Its released names keep working in later
// releases (docs/upgrading.md#compatibility-policy).
package consumer

// # Design
//
// The queue rules are in package lease; this package is its shell and owns the goroutines, clocks and streams. It knows
// nothing of HTTP or SQS attribute names. Start reading at receive.go, then loop.go.
//
// # Ownership
//
// The process that owns a queue serves all its unfinished partitions, each with an owner (owner.go).
// Options.Home says which process that is, and the journal's fence enforces it. Without a Home, as with the
// embedded server, a process serves every queue that no other reader holds (ownership.go).
//
// # Layers
//
// The package has two layers. References go only down, which internal/archtest checks.
//
// The upper layer serves requests. Consumer holds the open queues. A Queue runs one session (session.go) at a time,
// which watches the topology and starts an owner for each partition. The assignment (assignment.go) holds the
// partitions and their owners. newQueue (wiring.go) connects them. Search and Depth read a queue that is not open through
// storedQueue (stored.go), which writes nothing.
//
// The lower layer serves one partition. Each attempt of an owner (owner.go) is a partitionLoop (loop.go). A loop fences
// the journal and recovers a lease.Machine from it. It then takes events from the mailbox, steps the machine and appends
// the changes to the journal. Any journal failure ends the loop, and the next one starts with a new fence; nothing is rolled back.
//
// The loop's methods are in the files that begin with loop_, except for those that only an earlier release needs (legacy_).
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
//	lease              the state machine of a partition; pure
//	journal            the durable log of that machine; uses lease
//	internal/bodies    the cache of messages
//	internal/commit    the committer of a session; uses topology
//	internal/dedup     the keys and the window of FIFO sends; uses lease
//	internal/fetch     reads at arbitrary offsets; uses bodies
//	internal/receipt   receipt handles; pure
//	internal/topology  partitions and their ancestry; pure
//
// # Who may touch which state
//
//	partitionLoop, its machine  the owner's goroutine; its other goroutines post events
//	owner.draft                 the owner's goroutine, which publishes it as the status
//	status                      anyone may read a copy; others change only written and committed
//	mailbox                     anyone may post; the owner's goroutine takes
//	call                        its caller until it is posted, then the loop until it responds
//	mover, readahead, feed      the loop and their own goroutine, under their own mutex
//	loopEnv                     its fields are constant; each component has its own lock
//	assignment                  its methods, under assignment.mu
//	session                     its goroutines; each field says which
//
// # Reading
//
// The readahead (readahead.go) reads as many messages as the machine wants, and continues behind those that
// are set aside (loop_set_aside.go). Their bodies are in the process's cache (loop_bodies.go, package bodies). Under a read quota,
// evicted ones are read again in the background (loop_rereader.go), and otherwise on delivery (loop_bodies_reread.go).
// All reads at arbitrary offsets go through package fetch. ADR 51 has the reasons. The large reads of all queues
// take turns (read_bound.go).
//
// # Calls
//
// A call (call.go) is one request to an owner: a receive (receive.go), deletes or visibility changes
// (acknowledge.go), a purge (purge.go) or moves (move_out.go). The owner steps the machine and adds the
// call to the pending batch. The next append seals that batch, and its calls complete when the
// append is acknowledged. In front of a distant server, several appends are in flight (loop_pipeline.go).
// An empty receive completes immediately. A caller that gives up marks its call abandoned, and the
// messages leased for it are returned.
//
// Long polls wait in one list per queue, in arrival order. An owner that has messages takes them
// from that list.
//
// # SNS topics
//
// A queue with a Spec.Follower has no calls. It passes its messages to the follower and journals its
// checkpoints (feed.go). One with a Spec.Relay is a subscription from peer protocol 3, which moves
// every message to where the relay says (legacy_own_consumer_sink.go).
//
// # FIFO queues
//
// ADR 7 has the rules of deduplication. A send (dedup_send.go) reserves its key in the queue's window, which the owners
// fill when they open (loop_dedup_window.go). A duplicate is confirmed before it is acknowledged (dedup_proof.go). Keys
// contain the purge generation (generation.go), which a purge raises.
//
// A child partition holds the groups that its ancestors still have (loop_split_ancestors.go), and inherits the keys
// that they have kept (loop_dedup_inherit.go). Until then it is served but loads nothing. Relatives share one copy of
// those keys (loop_dedup_shared.go).
//
// # Clocks
//
// The rule of package clock applies. Leases, delays and expiry run on the earlier of the gateway's and the server's clock
// (clock.go). The server's is measured (clock_skew.go) before the first partition is served, and before an expired message is
// loaded (loop_clock.go). A loop takes over the times in its journal only as far as they are not in the future.
//
// # Goroutines
//
// A session and a loop start goroutines with spawn, which passes the context that ends them.
//
//   - Queue: run, until stop, and one for each write that has outlived its send.
//     Forget and Close start one for each queue that they stop, and ReleaseRejected one for each owner.
//   - session: the committer, and the receiver of its commit session; the topology refresher and the
//     poll while they have work (package ondemand); one that fills the window of a FIFO queue; one for
//     each owner; and one for each partition that is being handed off.
//   - partitionLoop: the readahead; the journal's receiver and sender; the mover while there are moves; one
//     for each receive that waits for a reread of bodies; one for the background reread; one for a trim;
//     one that reads unloaded sends; and, in a child, one that waits for its inheritance. Brief ones measure the clock
//     skew, confirm a retention period, skip an expired backlog and free idle keys.
//   - Consumer: those of its fetch.Pool.
//
// An owner joins its loop's goroutines, a session joins its owners, stop joins the session, and
// Close joins everything.
//
// # Locks
//
// The lock order is Consumer.mu, assignment.mu, and then the locks of the other
// components. A broadcast may be notified under any lock. No lock is held during I/O.
// Once a queue is open, requests read the assignment without its lock, and the window is striped.
//
// # Invariants
//
//   - No response is sent before the journal append behind it is acknowledged, and responses follow
//     journal order. Nothing takes effect after an append that failed, even if later ones were stored.
//   - A moving message is written to its target, under the move's sequence number, after the move
//     is durable in the journal. It leaves the queue after that write, and returns to the queue
//     only if it is not in the target (move_absent.go).
//   - A parent reports only durable state about its groups to a child.
//   - A message is dropped as a duplicate only of one that its partition or an ancestor has kept.
//   - A purge removes no send of the generation that it has raised.
//   - The committed offset always follows from durable state. A partition is committed only after
//     all its ancestors, and never in a session that names one of them.
//   - The journal is trimmed only below the snapshots of all partitions that share it, except
//     partitions that are finished, no longer served, and whose keys no descendant needs.
//   - A machine's clock never goes back. When the process's clock is set, the loop ends and the next one recovers a new machine.
