// Package catalog stores which queues exist, with their attributes, tags and move tasks, and
// creates and drops their topics. Create a Catalog with New, keep Run running, and then call Get,
// Create, Delete and the other methods from any goroutine.
//
// The package is part of sqsgate's server, and its API can change in any release.
//
// # The log
//
// The catalog is a log: the single-partition topic "catalog" in the state root, the YDB directory that holds sqsgate's
// own topics. Every gateway tails it and applies its records to an identical state machine (state.go; FORMAT.md
// describes the records). To make a change, a gateway appends a record and waits until it reads that record back. Among
// conflicting records the first in log order wins, so all gateways see the same winner.
//
// # A stale copy
//
// A gateway's copy of the catalog can fall behind if the gateway is cut off. These calls never use a stale copy,
// because they first read the log to its end:
//
//   - calls that create or delete a queue, an SNS topic or a subscription, or that change its attributes or tags;
//   - calls that start or cancel a move task;
//   - calls that name a queue that the gateway does not know;
//   - on a FIFO queue, a purge, a duplicate send, and the loading of a partition.
//
// If the log's topic is dropped and created again, the copy is invalid. The gateway then neither reads nor writes the
// new log, and Run fails (log_identity.go).
//
// # Topics
//
// The log is written first, and the topics are changed to match it. A queue's topic is created after its create record
// has won, with the attributes of that record, and is dropped after its delete record. Any gateway can complete either
// operation if the first one fails halfway. There is one exception: while the database does not accept writes, Delete
// drops the topic first (marker.go). Every irreversible step first confirms the queue's incarnation (see below);
// docs/adr/0017-announce-drops.md lists these steps. How long a topic keeps messages is decided in retention.go, from
// the needs of all its consumers.
//
// An incarnation is a random number that distinguishes a queue from earlier and later ones of the same name. A queue is
// "bound" once the log records that its topic exists. [Catalog.Create] lists the steps. Each queue also has a journal,
// a separate topic in which package consumer records receives and deletes.
//
// Package internal/scheme makes the unary calls to YDB, and retries them.
//
// A topic created by another application, including a table's changefeed, is adopted as a queue if it has the queue's
// YDB consumer (similar to a Kafka consumer group): the periodic scan or Get appends a record for it. A queue whose
// topic or consumer was dropped externally is "orphaned": it leaves the catalog, but its journal is kept for an hour.
// If the topic has the consumer again by then, the queue is restored with its state.
//
// SNS topics and subscriptions are stored like queues, under reserved names. Only Catalog.SNS finds them (sns.go). An
// "entry" is a queue, an SNS topic or a subscription.
//
// # Settings
//
// The log also records the queue root, which is the directory of the queues' topics, and the default consumer. Nothing
// is served or changed until they match the gateway's own (admission.go).
//
// # Goroutines and locks
//
// Run starts these goroutines, and returns when they have ended:
//
//   - the settings check, and the wait for a replaced log;
//   - the tail, which reads the log, is the only writer of the state, and starts a watcher of its own progress;
//   - the appender, which owns the write session (package internal/appender);
//   - the periodic scan;
//   - the check of how long topics keep unread messages (retention_watch.go);
//   - the snapshot writer;
//   - the write probe, and the measurement of the server's clock (clock.go);
//   - the cache of other applications' consumers (package internal/consumers);
//   - the goroutine that lowers the split thresholds of FIFO topics (split_threshold.go);
//   - the goroutine that records the format level, which is the version of the stored formats (level.go).
//
// Catalog.mu guards the state, and the appender and the retention watch have their own mutexes. None is held during
// I/O. The per-name lock is held during I/O, and only avoids duplicate work. Package internal/scheme has a separate
// lock for each topic's AlterTopic calls.
package catalog
