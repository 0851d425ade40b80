// Package retry provides exponential backoff with jitter. Declare a Backoff and call its Wait
// method with the number of failures so far. The package has no state and starts no goroutines.
package retry
