// Package bodies is the cache of the messages that a process has read from its topics. It reads nothing itself, and
// knows nothing of leases.
//
// A Cache has one limit. Each reader of a partition opens a Share of it. A Share keeps all that it is given while the
// Cache has room. Beyond that, two rules apply:
//
//   - The room is divided by max-min fairness: the largest Shares shrink to a common size, and smaller ones keep all.
//     Idle Shares divide only what is left after that.
//   - A Share evicts the messages that are needed last, by the Order that its user supplies. A very large one
//     does that in steps, so that the time for one call of Trim does not grow with the limit.
//
// A response counts from its arrival (Share.Arrived), before its user has looked at it.
//
// The messages of one response share memory, so a single one can keep the whole response alive. Most are delivered moments
// after they are read, and copying them would be wasted. So a Share borrows a response as a whole, and is charged for all of
// it until its last message has left. Messages that stay are copied, which frees the response.
//
// # Goroutines and locks
//
// The package starts no goroutine, and its types are safe for concurrent use. A Share that must shrink is told so through
// a callback, and its user then calls Trim. The Cache can exceed its limit until then. Cache.mu and Share.mu are never
// held together, and neither is held during that callback.
package bodies
