// Package ondemand runs infrequent background work in a goroutine that exists only while there is
// work. An idle goroutine would hold 4 to 8 KiB of stack for each of thousands of queues. Create a
// Task with New and call Wake when work is due.
//
// A Task has at most one goroutine, which Close joins. Every Wake before Close is followed by a run.
package ondemand
