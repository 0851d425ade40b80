// Package ondemand runs work that is seldom due in a goroutine that exists only meanwhile. One that
// waits for it keeps 4 to 8 KiB of stack, for each of thousands of queues.
//
// A Task has at most one goroutine, which Close joins. No Wake before Close is lost: a run begins
// after each.
package ondemand
