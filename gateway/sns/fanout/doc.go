// Package fanout delivers the messages of SNS topics to the subscribed queues. It reads each partition once for all
// subscriptions of a topic, and keeps a cursor (the next offset to deliver) for each subscription. It knows nothing
// of the catalog or the SNS API: a Source lists the subscriptions and finds their queues. See ADR 45.
//
// Create a [Topic] with [New] for each SNS topic, and call [Topic.Changed] when its subscriptions change. It passes
// only the changes to its dispatchers (roster.go).
//
// A Topic is the follow.Follower of an SNS topic's consumer. It runs a dispatcher for each partition
// (dispatcher.go). The dispatcher reads new messages, decodes them (decode.go), and skips the
// subscriptions whose filter policies match none of them. Its read position is called the head.
// A body is parsed once for all policies (shared_body.go). A message is handled by the settings under which it was
// published, even if they have been replaced since (replaced.go).
//
// Each subscription with messages to deliver gets a worker (worker.go). The worker takes messages from
// a cache (cache.go) or has them read again (catch_up.go). It decides each message's outcome, such as
// delivered, filtered or dead-lettered (delivery.go). It then writes to the queue through idempotent
// producers, called lanes (writer.go). One batch of writes is called a run, and is sized to fit the
// queue's speed (pace.go) and the memory budget (budget.go). A delivery that a policy denies is retried
// until the message is 20 seconds old, or longer if it precedes the denial (denied.go, denials.go).
//
// A retry first checks what earlier attempts have stored (settled.go, doubt.go). The dispatcher saves all cursors
// in a checkpoint once a second, and before it hands the partition off to another gateway (checkpoint.go).
//
// # Goroutines and locks
//
// A dispatcher has three goroutines, one more while subscriptions catch up, and one for each subscription
// with work. Topic.Follow joins them. The lock order is dispatcher.mu, roster.mu, then Topic.mu or
// cache.mu. sharedBody.mu precedes cache.mu. No lock is held during I/O.
//
// # Invariants
//
//   - A message is written with its offset plus one as the sequence number, and a queue stores each
//     sequence number at most once. So a cursor may be restored to any earlier offset.
//   - A subscription writes to only one of its queue and its dead-letter queue at a time, in offset order.
//   - Another gateway may change a subscription's settings at any time. The settings are "confirmed"
//     for a message once a Source.Confirm call that began after the message was read has succeeded.
//     Only then may the message get an outcome other than delivered, and may a checkpoint advance past
//     it. If queue policies are enforced, delivery needs this confirmation too.
//   - On a FIFO topic, a subscription writes from a child partition only after its cursor is durably at
//     the end of every ancestor.
//   - A checkpoint stores a timestamp with each cursor. No message at or after the cursor was written
//     to a queue before that time. A worker searches the queue for earlier writes from the timestamp
//     that its dispatcher has loaded, or from a later one that its own writes have proved (doubt.go).
//   - The dispatcher never waits for a slow subscription before it reads on.
//   - A worker never waits for memory while it holds publications.
//   - A worker waits for a run's new producer IDs before it holds the run's memory. The exceptions are
//     a queue that splits or fails meanwhile, and a retry that must first check whether the messages
//     went to the other destination (queue or dead-letter queue).
package fanout
