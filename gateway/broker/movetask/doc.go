// Package movetask runs the tasks of StartMessageMoveTask, which move messages out of dead-letter
// queues. Create a Runner with New, keep its Run method running, and manage tasks with Start and Cancel.
// It also runs replays, which send deleted messages again.
//
// A task moves the messages below the end offsets that its source queue had when the task started, so the selection
// does not depend on clocks.
//
// Tasks are catalog records, so they survive a restart. Each task has one owner, the Runner that moves its messages and
// reports progress every second, even in the middle of a round (one batch of moves). If the reports stop, the first
// Runner that notices takes the task over. The pure function decide (round.go) determines what follows each round of
// moves, and Runner does the I/O.
//
// Run polls for tasks and starts one goroutine for each task that it runs. That goroutine starts and joins
// another one for each round. The catalog allows 100 active tasks. Runner.mu guards the set of running tasks
// and is not held during I/O.
package movetask
