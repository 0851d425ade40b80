// Package partition writes messages to the partitions of YDB topics. It is the send path of the gateway and of package topicclient.
//
// Create a [Pool] with [New] and call [Pool.Write], which blocks until each message is durable or has
// failed. [Lanes] writes exactly once under the caller's own sequence numbers, for messages that move
// between queues and for SNS deliveries. Each lane is an idempotent producer for half of a partition's
// key range, or for the default group. A [Sequence] does the same with the producer IDs of earlier releases. A [Map] assigns each
// MessageGroupId to a partition. The package knows nothing about queues, deduplication or receives.
// Where its comments say "move", they include replays, which also write through Lanes.
//
// Applications must not import the package, because its API can change in any release.
//
// # Ownership of bytes
//
// Record.Data and metadata values are passed to an in-process server without a copy, so they must
// not change after Write is called. A protobuf message is never modified after it is sent.
//
// # Writers and producers
//
// The Pool has one writer per active partition, and each writer owns several producers. A producer
// is one raw StreamWrite session with its own producer ID and sequence numbers, so resending after
// a broken stream cannot write a message twice.
//
// # Sessions of an application
//
// The pools on an application's driver share a budget of sessions (Options.Sessions). A producer waits for its turn
// before it opens a session, and ends the session between two requests if another producer waits (application.go).
//
// # Splits
//
// YDB splits a partition whose write throughput exceeds a threshold, but only if it has several
// producers. So a writer uses a single producer if the partition should not split (producer_count.go).
// With small messages, a partition can hit its limit on messages per second while it is still below the
// threshold. Such a partition is reported to Options.HeldBack (pressure.go). See ADR 54.
//
// # Order
//
// A message group hashes to one partition and to one of its producers. A producer sends messages in the order it
// received them, and a message that is being retried blocks the later ones. When a partition splits, each producer
// first finds out which of its in-flight messages were stored, and then hands the rest over to the child
// partitions, in order. Until then, new messages of its groups still queue on it.
//
// When one Write call to a FIFO topic has several messages for a partition, they all use one producer,
// so that they are stored in order. Concurrent calls are not ordered. After such a call has timed out,
// its partitions admit no new messages until the outcome of the in-flight ones is known. The same holds
// when the number of producers in use changes.
//
// # Admission
//
// A partition's producers may hold only a small number of unacknowledged bytes, called the window. Further messages
// wait in the partition's admission queue, the gate (admission.go), and block their Write call (place.go). The gate
// rejects messages that would miss their deadline at the partition's current write rate (drain_rate.go).
// ErrThrottled is returned only for a message that is certain not to be stored.
//
// The requests of Lanes and Sequences share the window with Write calls (lane_admission.go). They are
// never rejected, and get half of the bytes while both kinds are waiting.
//
// With [WriteOptions].Whole, a call is rejected before any of its messages is stored if one of its partitions is
// full (full.go, throttle_whole.go). A partition is full sooner for a group that already has many messages waiting
// (group_backlog.go). See ADR 37.
//
// # Deadlines
//
// A session that stops acknowledging is cancelled (silence.go). The next session fences it and finds
// out what it stored. If opening a session times out, the next attempt gets more time. Reads have only
// the timeouts of package ydb. A read, or the opening of a session for Lanes or a Sequence, continues
// after its caller's deadline, so that a retry can use the result (detached.go). The timer of
// [WithTimeout] pauses while a lane waits for admission or for a new producer ID.
//
// # Errors
//
// A message is rejected only if it also fails alone as the first request of a new session
// (rejection.go). Every failure to open a session refreshes the partition map. See ADR 49.
//
// # Goroutines
//
// A busy producer runs one goroutine that sends and one that receives. Both exit after the idle
// timeout. With an in-process server they do only the work that may block: callers of Write send
// directly, and acknowledgements arrive through a callback (wire.go). Each describe call runs in its
// own goroutine, and the pool has one sweeper. Close waits for them all.
//
// Lanes writes in the caller's goroutine, and starts more goroutines while a call involves several lanes. Each
// offset lookup, and each attempt to open a lane's session, also has a goroutine. Its caller waits for it, or Close
// does if the caller has given up. All lanes share one scan of a partition when they search it for earlier writes
// (mark_scan.go), and Close waits for the scan's reads. A writer that can confirm its ownership rarely needs such a
// search (lane_exclusive.go). One that copies another topic skips what is older than the original ([Lanes.CopyFrom]).
//
// # Locks
//
// The lock order is Pool.mu, topic.mu, producer.mu, gate.mu. None of them is held during I/O.
// wire.sendMu is held while a request is sent and is taken before producer.mu; no goroutine waits
// for it while holding another lock. topic.mu is read-locked while messages are placed on producers,
// and write-locked while the map changes or a producer hands over. This makes the handover atomic
// for every group. laneSessions.mu, markScan.mu, laneWrites.mu, exclusive.mu, rotation.mu and the lock of a timeline
// are taken last.
package partition
