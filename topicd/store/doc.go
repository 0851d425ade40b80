// Package store keeps the durable state of the topic server in one pebble database: scheme entries, messages,
// producers' sequence numbers, partition bounds and consumers' offsets. FORMAT.md describes the keys and values.
//
// Call [Open] to get a [Store], change it with [Store.Submit], and call [Store.Close] at the end.
//
// The package knows nothing of gRPC or of YDB's rules. The caller implements those as an Op and passes it to
// Submit. The committer calls its Apply in queue order, and its Done is called when everything that it wrote is
// durable.
//
// # Goroutines
//
// The committer performs group commits, called rounds in the code: it takes the queued ops, applies them to one
// batch and passes the batch to pebble. The finisher waits for the sync of each batch in order and completes its
// ops. The next batch is built while one is being synced, so a slow disk makes the batches larger rather than
// the queue longer. Further goroutines wait for pebble while space is reclaimed (reclaimer.go,
// room.go, pressure.go). Close waits for all of them. A timer reports a committer or finisher that the disk holds up (stall.go).
//
// A store in memory has no syncs, so its committer also finishes each round.
//
// # Invariants
//
//   - Apply calls never overlap and happen in the order of Submit. State that
//     only Apply touches needs no lock. While an op waits for disk space, ops
//     that need less space overtake it.
//   - Done calls never overlap and happen in the order of Apply.
//   - Done(nil) means synced: the op survives any later crash.
//   - After a failed sync nothing is acknowledged any more, Failed is closed
//     and the process has to stop; what the disk holds is known only after
//     reopening.
//   - The queue is bounded by count and by bytes.
package store
