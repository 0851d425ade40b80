// Package timeline remembers when a process saw a partition's offsets. Two timelines together show which messages of one
// partition are older than a message of another, without the server's clocks. See ADR 5.
//
// The package does no I/O and starts no goroutine. Dropping a sample only ever weakens a bound.
package timeline
