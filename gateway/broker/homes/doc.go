// Package homes routes a request to the gateway that owns its queue, when several gateways share a database.
// Names in this package call that gateway the queue's home. Homes.Do runs a request locally, or forwards it
// through package peers.
//
// Create a [Homes] with [New], pass each [Request] to [Homes.Do], and call [Homes.Close] at the end.
// The embedded server, which no other gateway can share, has the Homes that [Single] returns.
//
// While a queue has no owner, is changing owners or is unreachable, Do retries with backoff until
// its context ends. The caller decides which errors are retryable.
//
// One goroutine watches membership changes until Close, and Broadcast uses one per peer while it waits.
// A mutex guards the set of requests in flight.
package homes
