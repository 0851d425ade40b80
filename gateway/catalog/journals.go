package catalog

import "context"

// Journals creates and removes the journals of queues, which are their logs of receives and deletes. Any gateway may
// call each method any number of times for one queue.
type Journals interface {
	// Create creates a new queue's journal. It is called before the queue's topic is created, but not for a queue whose
	// consumer already exists.
	Create(ctx context.Context, q Queue) error
	// Path returns the path that the journal of a queue has or would have.
	Path(q Queue) string
	// Remove removes the journal of a deleted queue. The deletion is not complete until it succeeds. For a queue whose
	// topic or consumer was dropped externally, it is called an hour later.
	Remove(ctx context.Context, q Queue) error
}
