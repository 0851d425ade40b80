// Package catalog stores which queues exist, with their attributes, tags and move tasks, and
// creates and drops their topics. Create a Catalog with New, keep Run running, and then call Get,
// Create, Delete and the other methods from any goroutine.
//
// The package is part of sqsgate's server, and its API can change in any release.
//
// # The log and its clients
//
// The catalog is a log that every gateway replicates (package internal/replica; FORMAT.md describes the records). To
// make a change, a gateway appends a record and waits until it reads that record back. Among conflicting records the
// first in log order wins, so all gateways see the same winner.
//
// The log knows nothing of the queues' topics. Its clients do, and wire.go shows what each of them depends on:
//
//   - resolver finds the queue for a name (lookup.go);
//   - creator creates, adopts and restores queues, and rolls back failed creations (create.go, claim.go);
//   - deleter deletes queues and drops their topics (delete.go);
//   - setter changes attributes (set.go);
//   - verifier removes queues whose topic has disappeared (verify.go);
//   - scanner periodically looks for such queues, for new topics, and for unfinished work (scan.go);
//   - retainer sets how long topics keep messages (retention_sync.go), and retentionWatch checks that they still do,
//     and marks the consumers of queues (consumer_marks.go);
//   - quota enforces the Limits (limits.go);
//   - ownership tells whether a topic or consumer may belong to another application (foreign.go);
//   - splitThresholds makes throttled FIFO partitions split (split_threshold.go).
//
// The methods of Catalog and SNS are the operations that other packages call, built from these clients.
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
// new log, and Run fails (internal/replica/log_identity.go).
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
// A topic is dropped with its last entry only if a gateway has created it; own_topic.go establishes that.
//
// A topic created by another application, including a table's changefeed, is adopted as a queue if it has the default
// YDB consumer (similar to a Kafka consumer group): the periodic scan or Get appends a record for it. A queue whose
// topic or consumer was dropped externally is "orphaned": it leaves the catalog, but its journal is kept for an hour.
// If the topic has the consumer again by then, the queue is restored with its state. A consumer that a topicclient reader
// has added is never the queue's, whatever its name; see replica.Entry.ConsumerOn.
//
// SNS topics and subscriptions are stored like queues, under reserved names. Only Catalog.SNS finds them (sns.go). An
// "entry" is a queue, an SNS topic or a subscription.
//
// # Settings
//
// The log also records the queue root, which is the directory of the queues' topics, and the default consumer. Nothing
// is served or changed until they match the gateway's own (package internal/admission).
//
// # Goroutines and locks
//
// Run starts the goroutines of the log and of the settings check, and one each for the scanner, retentionWatch,
// splitThresholds and the cache of other applications' consumers (package internal/consumers). It returns when they
// have ended.
//
// A client with state in memory guards it with its own mutex. The mutex of quota is taken before the lock of the log's
// view, and the others after it. None is held during I/O. The per-name lock is held during I/O, and only avoids
// duplicate work. Package internal/scheme has a separate lock for each topic's AlterTopic calls.
package catalog
