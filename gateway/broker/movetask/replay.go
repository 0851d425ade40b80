package movetask

import "context"

// Rounds does the work of one task in batches, which are called rounds.
type Rounds interface {
	// Next moves or sends one batch of at most maxMessages, and reports whether it was the last. The errors are those
	// of Mover.MoveBelow.
	Next(ctx context.Context, maxMessages int) (count int, last bool, err error)
	// Cursor returns the position at which another gateway would continue the task.
	Cursor() string
	// Plan returns the encoded set of messages to send and their number, for Task.Plan and Task.ToMove. The encoded
	// set is "" for a move task, and until a call of Next has counted the messages of a replay.
	Plan() (plan string, total int64)
	// WaitsFor returns what has kept the task from moving a message for over a second, or "".
	WaitsFor() string
	Close()
}
