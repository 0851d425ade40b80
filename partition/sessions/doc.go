// Package sessions limits the write sessions that several pools keep open on one connection. A proxy limits the
// streams of a connection, and gRPC makes every further call wait, including the application's own. Most connections
// have no proxy, so the limit grows wherever a measurement finds room (growth.go).
//
// A session holds a [Slot] of a [Budget]. For each session that waits, the budget asks one holder to end. The package
// starts no goroutine. Budget.mu is taken last: under it, the package calls only wake functions, which must not block.
package sessions
