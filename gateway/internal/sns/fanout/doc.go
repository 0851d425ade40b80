// Package fanout delivers the publications of SNS topics to their subscriptions. It reads each
// partition once for all subscriptions of a topic, and keeps a cursor for each. It knows nothing of the
// catalog or the SNS API: a Source lists the subscriptions and finds their queues. See ADR 45.
//
// Create a [Topic] with [New] for each SNS topic, and call [Topic.Changed] when its subscriptions change.
//
// A Topic is the follow.Follower of an SNS topic's consumer. It runs a dispatcher for each
// partition (dispatcher.go), which reads at the head, decodes the publications (decode.go) and passes over the
// subscriptions whose filters match nothing. A subscription with work gets a worker (worker.go).
// The worker takes publications from a cache (cache.go) or has them read again (catch_up.go),
// decides the outcome of each (delivery.go)
// and writes to its queue (writer.go), in runs that fit the queue's speed (pace.go) and the memory
// (budget.go). A retry first checks what earlier attempts have stored (settled.go, doubt.go). The
// dispatcher saves all cursors once a second and before a hand-off (checkpoint.go).
//
// # Goroutines and locks
//
// A dispatcher has three goroutines, one more while subscriptions catch up, and one for each subscription
// with work. Topic.Follow joins them. The lock order is dispatcher.mu, Topic.listing, then Topic.mu or
// cache.mu. No lock is held during I/O.
//
// # Invariants
//
//   - A publication is written under its offset plus one, and a queue stores a number at most once. So
//     a cursor may be restored at any earlier offset.
//   - A subscription writes to only one of its queue and its dead-letter queue at a time, in offset order.
//   - A publication gets an outcome other than delivered, and a checkpoint passes it, only after a
//     Source.Confirm that began after the publication was read. So does every outcome if queue
//     policies are enforced.
//   - On a FIFO topic, a subscription writes from a child partition only after its cursor is durably at
//     the end of every ancestor.
//   - No publication from a cursor on was written before the cursor's time in a checkpoint. A worker
//     searches from the time that its dispatcher has loaded, and never from a later one.
//   - The head never waits for a subscription.
//   - A worker never waits for memory while it holds publications.
//   - A worker waits for the producer IDs of a run before it holds the run's memory, unless the queue splits
//     or fails meanwhile, or a retry must ask the other queue first.
package fanout
