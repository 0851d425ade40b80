// Package replica is one gateway's replica of the catalog log. It appends records, and applies those of all gateways
// to a state in memory. It touches no topic but the log's own: package catalog creates and drops those of the queues.
//
// Create a Log with New, and keep Run running. Then change the catalog with [Log.Append], read it through the [View],
// and learn of changes from Options.Watch. [Log.CatchUp] makes the View current.
//
// # The log
//
// The log is the single-partition topic "catalog" in the state root, the YDB directory that holds sqsgate's own topics.
// ../../FORMAT.md describes its records. Every gateway tails it (tail.go) and applies the records to an identical,
// deterministic state machine (state.go). Append waits until its record has been read back, and returns the [Verdict]
// of that state machine. Among conflicting records the first in log order wins, so all gateways see the same winner.
//
// From time to time, a gateway appends the whole state (snapshot.go). A starting gateway reads from the last such
// snapshot (assembly.go).
//
// The View is not ready until package admission has compared the gateway's settings with the recorded ones, and has
// called [Log.Admit] (readiness.go).
//
// # Goroutines and locks
//
// Run starts these goroutines, and returns when they have ended:
//
//   - the tail, which reads the log, applies its records, and starts a watcher of its own progress;
//   - the appender, which owns the write session (package appender);
//   - the snapshot writer;
//   - the wait for a replaced log (log_identity.go);
//   - the write probe (writable.go), and the measurement of the server's clock (clock.go).
//
// View.mu guards the state. It is held neither during I/O nor during the callbacks of Options.
package replica
