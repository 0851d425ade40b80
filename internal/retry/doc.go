// Package retry provides exponential backoff with jitter. Declare a Backoff and call its Wait
// method with the number of failures so far. A Loop also counts the failures, and logs them.
// The package has no state of its own. Only WithGrace starts a goroutine, which ends with its context.
package retry
