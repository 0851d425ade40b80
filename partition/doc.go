// Package partition writes to the partitions of topics.
//
// Map (map.go, hash.go, pure) says which partition a MessageGroupId belongs to.
// Pool keeps a writer per active partition; a writer owns producers. A producer is one
// raw StreamWrite session with its own producer id and seqnos, so that a resend
// after a lost stream cannot write twice. The package knows nothing of queues,
// deduplication and receives.
//
// # Order
//
// A group hashes to one partition and to one producer of it. Messages leave a producer
// in the order they entered it, and one that is being retried holds back what
// is behind it. When a partition splits, a producer first learns the outcome of
// what it had on the wire and then hands the rest, in order, to the children;
// until that moment new messages of its groups still queue behind it.
//
// The messages of a FIFO call that go to one partition share the producer of one of their groups, so
// that they are stored in order. Calls that overlap in time have no order among each other. After
// a FIFO call has timed out, its partitions admit nothing until what is in flight is settled.
//
// # Admission
//
// The producers of a partition hold only a small window of bytes. Other messages wait at the
// partition's gate (admission.go), in the goroutine of their call (place.go). The gate rejects those
// that the drain rate (drain_rate.go) would not let finish in time. ErrThrottled is only ever given
// to a message that is certain not to be stored. A Sequence bypasses the gate. See ADR 37.
//
// # Deadlines
//
// Package ydb limits the opening of sessions and describe calls. A session that stops
// acknowledging is ended (silence.go); the next one fences it and learns what it has stored.
//
// # Goroutines
//
// A producer with work runs one goroutine that sends and one that receives; both
// end when the producer has idled. With a server in this process they only do what takes
// waiting: callers of Write send themselves, and answers come by a call (wire.go). A describe call runs in its own goroutine. The
// pool has one sweeper. Close joins them all.
//
// # Locks
//
// Pool.mu, then topic.mu, then producer.mu, then gate.mu; none is held over I/O. wire.turn is held while
// a request is sent, and comes before producer.mu; no goroutine waits for it with another lock. topic.mu is held
// shared while messages are placed on producers and alone while the map changes or
// a producer hands over, which makes the hand-over atomic for every group.
//
// # Ownership of bytes
//
// Record.Data and metadata values go to the server as they are, in process
// without a copy. They must not change after Write was called. A protobuf
// message is never changed once it has been sent.
package partition
