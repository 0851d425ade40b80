// Package topicd is an embedded, durable server of the YDB Topic API. YDB clients (ydb-go-sdk, the CLI and other
// SDKs) work with it unchanged, and it rejects what a YDB cluster rejects. SKIPPED.md lists the differences.
//
// Create a Server with New. Call Serve to accept network clients, or Register to serve an in-process channel,
// and Close to stop it. Tests inject faults through Options.Control.
//
// It is not a database: it has no queries, no transactions and only one node. It shares no code with the
// gateway, which uses only its gRPC services. Only package store accesses the disk.
//
// # Main types
//
// Server owns all state and implements the gRPC services (rpc_*.go). The scheme tree (tree.go) maps paths to
// directories and topics. Each partition of a topic has a write side, run by the store's committer, and a read
// side with its offset bounds, a tail cache of recent messages, the committed offsets and the sessions to wake.
// A group (balance.go) balances a topic's partitions among the read sessions of one consumer.
//
// # Network clients
//
// Package internal/ingress bounds the memory of requests in flight. Package internal/auth checks logins and
// tokens. In-process clients need no token.
//
// # Writes
//
// The session's receiver validates a request and queues a writeOp. The committer calls Apply in queue order,
// which skips duplicates, assigns offsets and adds the messages to the batch. Once the batch is synced, Done
// makes the messages visible to readers and puts the response into the session's outbox.
//
// Taking over a producer ID is an openOp in the same queue. Its response therefore follows all earlier writes,
// and no later write of the old session succeeds. An in-process client bypasses the receiver and the outbox when
// no waiting is needed (direct.go).
//
// # Splits
//
// A write that finds its partition overloaded requests a split. configOp stores the new configuration. After its
// Apply the parent rejects writes, and its Done publishes the children before those rejections are sent. Readers
// get EndPartitionSession once they have read the whole parent. The balancer assigns the children to the
// parent's reader, or to any reader once the parent is committed to its end. If a parent's last messages were removed
// or are too old for its reader, no client commits them. Without a profile, a commit on a child then does so.
//
// # Profiles
//
// A Profile selects the rules of one kind of cluster (profile.go). They decide what a description contains
// (describe.go, describe_view.go), and how a commit treats the ancestors and descendants of its partition
// (commit_child.go, rpc_commit_offset.go). Under a profile, a read returns whole blobs (read_cluster.go, blob.go) and
// may wait for a quota, whose timer then runs it (read_quota.go). YDB's balancer then replaces the fair one
// (balance_families.go, balance_progress.go). Without a profile, the server is more lenient
// than any cluster. Released gateways depend on that, because they take a partition's parents from
// DescribeConsumer.
//
// # Disk space
//
// When space is short, the store calls evict (evict.go), which removes the oldest messages that every consumer has
// committed. Writes wait for that for a few seconds before they are rejected (store/pressure.go).
//
// # Coordination
//
// A coordination node (node.go) is an entry of the tree. Its rules are in package internal/coordination, whose state
// machine runs in the store's committer. A stream (node_stream.go) gets its responses when the batch is synced.
// It has two more goroutines than other streams. Pings do not reach the store.
// Opening the store counts as a restart of every node's tablet.
//
// # Faults
//
// Control injects what a cluster does under stress: calls without a response and silent streams
// (control_stall.go), throttled writes (control_throttle.go), exhausted quotas (database_quota.go),
// restarts of coordination nodes and expired sessions (control_node.go), and any change to a single message (intercept.go).
// It makes descriptions incomplete, stale or fail (control_describe.go), and reports commits and read sessions to
// tests (control_events.go).
// Write times and retention count by Options.Clock, which can be set back (write_time.go). Every other duration is
// measured on the monotonic clock.
//
// Options.Latency delays every response (latency.go), which takes one more goroutine for each stream.
//
// # Goroutines
//
// Each stream has a receiver and a handler. Only the handler sends, except on the direct path. Both are counted
// in Server.handlers, and Close waits for them. The same holds for unary calls and for the two goroutines that
// split partitions (scale in split.go) and apply retention (retain in retention.go). The store has three
// goroutines of its own, and starts others to reclaim space.
//
// # Lock order
//
// From outer to inner: tree.gate (a channel that serializes scheme changes), group.mu, partition.mu,
// readSession.mu. partition.wmu guards the write side, and no other lock is taken under it. No lock is held
// during a sync or a send.
package topicd
