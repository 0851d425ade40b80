// Package consumer is the shared consumer: it hands out single messages of a
// topic with leases, as SQS does, and remembers them durably.
//
// It is the shell of package lease: it owns goroutines, clocks and streams. It knows
// nothing of HTTP or of SQS attributes. Start reading at receive.go, then handle.go.
//
// # Main types
//
// Consumer holds the queues in use. A Queue (queue.go) has one read session
// (session.go), which is its claim to partitions and the way to commit offsets; it
// reads no data. A partition that the session is given has an owner (owner.go). So
// has a child of a split partition of ours that the server has not handed out yet:
// it is adopted, under the claim to its parent (adopt.go).
//
// What serves a queue shares its parts (queue.go), each made once with what it needs, none of
// which leads back to the Queue: the rules that it obeys (rules.go), what it has at the topic
// server (remote.go), whether this gateway may serve it (home.go), which partitions there are
// and their owners (assignment.go, topology.go), the window of deduplication ids (window.go),
// what partitions inherit (inherited.go), what the journal still needs (progress.go), and the long
// polls (waits.go).
//
// Each attempt of an owner to serve is an epoch (epoch.go, handle.go): fence and
// replay of the journal, a lease.Machine made of that, then a loop that takes events
// from the mailbox (events.go), steps the machine and appends what changed to the
// journal. Any failure of the journal ends the epoch, and the next one begins with
// a fence; nothing is ever rolled back. Messages come from the readahead (readahead.go), which
// reads as much as the machine wants; their bodies are kept while the process's
// budget lasts (body_cache.go) and read again after that (bodies.go).
//
// # A call
//
// A call (call.go) is one request to an owner: a receive (receive.go), deletes and
// visibility changes (acknowledge.go), a purge (counts.go) or moves (deadletter.go). The
// owner steps the machine through it and puts it into the batch pending; with the
// next append pending becomes sealed, and when that append is acknowledged its calls
// are answered. What changes nothing is answered at once. A caller that leaves
// marks its call abandoned; what was leased for it is given back.
//
// Long polls wait in one list of the queue (waits.go), in arrival order; an owner with
// messages takes them from there.
//
// # FIFO queues
//
// The window of deduplication ids is the queue's, in memory (deduplicate.go): a send
// reserves its id when the window holds what the logs of all partitions say of the last
// five minutes (window.go). A child partition holds the groups that its ancestors still
// have (ancestors.go), and inherits what is needed to judge by their logs which messages
// are duplicates (inherited.go); it is served before, but loads nothing.
//
// # Goroutines
//
// A session and an epoch start theirs with spawn, which hands them the context they end with.
//
//   - Queue: run, until stop. Forget has one that stops the queue, Close one for each.
//   - session: the sender and the refresher of the topology while they have work (package
//     ondemand); the watch for the stop; on FIFO queues one for the window; one for each owner,
//     and one for each partition that is being given back or taken again.
//   - epoch: the readahead; the journal's receiver; the mover while there are moves; at most
//     4 that read bodies again, and those that wait for their turn; one for a trim; in a
//     child one that waits for what it inherits.
//
// A session joins its owners, an owner its epoch's tasks, stop the session, and
// Close everything.
//
// # Locks
//
// Consumer.mu, then assignment.mu, which guards some fields of window and lineage, too, then
// the mailbox's, the readahead's, the mover's, the outbox's, the waitList's, the
// deduplicator's, the transit's and the watermarks', below which no other is taken. None is held over I/O.
// The fields of an epoch belong to its owner's goroutine; what others look at without asking
// (serving, cursor, hasReady, written) is atomic.
//
// # Invariants
//
//   - Nothing is answered to a client before the journal append that holds it is
//     acknowledged, in journal order. One append is under way per owner.
//   - A message that moves is written to its target after its move is durable in the
//     journal, under that move's number, and leaves the queue after the write. It comes
//     back only when it is not in the target (absent.go).
//   - What is told to a child partition of its parent's groups is durable.
//   - Which messages are duplicates follows from the logs of a partition and its
//     ancestors, and from what their journals said when the partition began.
//   - The committed offset is one that a durable state implies; a child's is committed
//     only in a session of its own, after its parent's.
//   - The journal is trimmed only below the snapshots of all partitions that share it,
//     except those that are finished and served no more, and whose descendants have
//     inherited.
//   - The clock of a machine never runs back, not behind an earlier owner's either.
package consumer
