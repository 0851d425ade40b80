// Package coordination is the state machine of one node of YDB's Coordination service: sessions, semaphores and
// watches. It follows the Kesus tablet (ydb/core/kesus/tablet).
//
// The package is pure. It has no I/O, clock, goroutine or lock: the caller passes the time in, calls the methods of
// a Node one at a time, and then takes the Effects. It must make their Changes durable before it sends their Events.
// Streams, pings and paths are the caller's.
//
// # Invariants
//
// The holds of a semaphore are in the order of their requests. Its owners come first, and its first waiter does not
// fit into the limit. Owners and waiters are therefore stored alike, and told apart again after a restart.
//
// An ephemeral semaphore has at least one hold. A session has a deadline exactly while it has no stream, unless it
// is stranded. It has watches only while it has a stream.
package coordination
