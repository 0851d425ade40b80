// Package commit commits the durable offsets of a queue's partitions (ADR 48).
//
// A [Committer] commits only the frontier: the unfinished partitions whose ancestors are committed to their ends. Its commit
// session names those partitions and reads no data. Its only recovery is to close that session and open another. The
// partitions are served meanwhile. The package knows offsets and the topology, but nothing of messages or owners.
//
// # Goroutines and locks
//
// The caller runs [Committer.Run] in a goroutine, and the commit session has a receiver. The other methods may be
// called from any goroutine, and do not block. Committer.mu guards the inbox, and is not held during a callback or I/O.
package commit
