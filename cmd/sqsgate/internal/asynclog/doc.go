// Package asynclog keeps a blocked standard error from stalling the server. A Writer buffers a bounded
// amount of log lines for its one goroutine, and is safe for concurrent use.
package asynclog
