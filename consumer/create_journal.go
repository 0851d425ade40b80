package consumer

import "context"

// CreateJournal creates the journal of a queue without opening the queue, so that a lack of room
// shows when the queue is created and not at its first receive. It is idempotent. Errors are
// those of the topic server.
func (c *Consumer) CreateJournal(ctx context.Context, spec Spec) error {
	_, err := c.journals.EnsureSized(ctx, c.journalPath(&spec), spec.newJournalPartitions(), nil)
	return err
}
