// Package turns bounds the bytes of the large reads that a process has in flight. It reads nothing itself.
//
// A reader requests a [Turn] from the [Budget] for the most that its read can return. It reads once the turn is admitted,
// and ends the turn when it has processed the response.
//
//   - Topics get equal bytes, however many partitions they have. The reads of a topic keep their order, and a
//     smaller read passes the larger ones of other topics.
//   - A read that would wait for its partition's read quota lets the others pass, and leaves them half of the budget.
//   - A turn expires after a few seconds, so that a read that hangs cannot stop the others. It counts again when its response comes.
//   - Every other turn that expires without a response goes to the newest request. While fast responses pass overdue reads,
//     turns expire sooner.
//
// # Goroutines and locks
//
// The package has timers, but no goroutines. Its types are safe for concurrent use. Budget.mu guards all state.
package turns
