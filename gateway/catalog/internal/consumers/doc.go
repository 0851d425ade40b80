// Package consumers caches the names of the consumers of topics, so that requests can depend on them without
// a description each. Only requests cause descriptions, so an unused topic costs nothing.
//
// Each description runs in its own goroutine, which Run joins. Concurrent requests for a topic share one.
// Cache.mu guards all state, and is not held during I/O.
package consumers
