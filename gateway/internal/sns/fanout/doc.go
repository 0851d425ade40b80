// Package fanout delivers the publications of SNS topics to their subscriptions. It reads each
// partition once for all subscriptions of a topic, and keeps a cursor for each. It knows nothing of the
// catalog or the SNS API: a Source lists the subscriptions and finds their queues. See ADR 45.
//
// A Topic is the follow.Follower of an SNS topic's consumer. It runs a dispatcher for each
// partition (dispatcher.go), which reads at the head and passes over the subscriptions whose filters
// match nothing. A subscription with work gets a worker (worker.go). The worker takes publications from
// a cache (cache.go) or has them read again (catch_up.go), decides the outcome of each (delivery.go)
// and writes to its queue (writer.go). The dispatcher saves all cursors once a second (checkpoint.go).
//
// # Goroutines and locks
//
// A dispatcher has two goroutines, one more while subscriptions catch up, and one for each subscription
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
//   - A worker never waits for memory while it holds publications.
package fanout
