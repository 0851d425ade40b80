// Package load runs a load against SQS queues and measures it. Call [Run] with
// [Options] to get a report.
//
// A run has one worker per connection. A worker is a goroutine that performs one
// operation at a time, either as fast as it can or on a schedule that does not wait
// for slow responses (pacer). On a schedule, latency is measured from the scheduled
// time, and the pool of workers grows when none is free. Every operation that was due
// gets an outcome. Every message is recorded in a ledger, which detects loss, duplicates
// and reordering.
//
// Warm-up and measurement differ only in what is counted (period). Scenarios that
// receive then settle: they receive the remaining messages to complete the ledger.
// Run waits for all its goroutines before it returns. Each worker's meter has its
// own lock.
package load
