// Package overview is the operator's view of a gateway's queues. It implements the interfaces that the admin API
// and the console declare: it describes queues, searches their messages, applies actions to messages and
// starts replays. It knows nothing of HTTP, and reaches the queues only through package broker.
//
// Create an Overview with New. A Mover does the work of the tasks that package movetask runs: it moves messages
// (mover.go), and returns a replay as a series of batches, called rounds (replay_rounds.go).
//
// Between calls, an Overview keeps only cached statistics of YDB consumers (statistics_cache.go). The client carries
// the state of a search in tokens: the page token (peek.go), the selected messages' positions (positions.go), the
// skipped FIFO groups (redrive_order.go) and a replay's plan (replay_preview.go).
//
// AddDepths, Describe, Definition and CopyWarnings call the server on goroutines of their own, and wait for them.
// All other work runs on the caller's goroutine. The only lock is that of the cache, and it is not held during I/O.
// The rounds of one replay must not be used concurrently.
package overview
