// Package movetask runs the tasks of StartMessageMoveTask, which move messages out of dead-letter
// queues. Create a Runner with New, keep its Run method running, and manage tasks with Start and Cancel.
// It also runs replays, which send deleted messages again; see Replayer.
//
// A task moves the messages below the end offsets that its source had at the start; see Bounder. No clock decides that.
//
// Tasks are catalog records, so they survive a restart. Each task has one owner, the Runner that
// moves its messages and reports progress every second, also during a round. If the reports stop,
// the first Runner that notices takes the task over. The pure function decide (round.go)
// determines what follows each round of moves, and Runner does the I/O.
//
// Run polls for tasks and starts one goroutine for each task that it runs, which starts and joins one
// for each round. The catalog allows 100 active tasks. Runner.mu guards the set of running tasks and is
// not held during I/O.
package movetask
