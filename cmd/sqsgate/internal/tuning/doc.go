// Package tuning adapts the Go runtime to a server whose heap is mostly caches. ReserveHeap paces the
// garbage collector and sets its memory limit, and AddProcessor raises GOMAXPROCS on a small machine.
//
// Both change the whole process, and both respect the runtime's own environment variables.
package tuning
