package consumer

import "context"

// CreateJournal creates the journal of a queue without opening the queue, so that a lack of room
// shows when the queue is created and not at its first receive. It is idempotent. Errors are
// those of the topic server.
func (c *Consumer) CreateJournal(ctx context.Context, spec Spec) error {
	_, err := c.journals.EnsureSized(ctx, c.journalPath(&spec), spec.newJournalPartitions(c.activePartitions(ctx, &spec)), nil)
	return err
}

// JournalPath returns the path of a queue's journal, which exists once the queue has been created or opened.
func (c *Consumer) JournalPath(spec Spec) string { return c.journalPath(&spec) }

// activePartitions counts the active partitions of a shard whose topic is older than its queue. It returns 0 if the topic
// cannot be described, which the creation of the queue reports.
func (c *Consumer) activePartitions(ctx context.Context, spec *Spec) (active int) {
	if spec.onOwnTopic() {
		return 0
	}

	d, err := c.newTopicClient(spec).describeLayout(ctx)
	if err != nil {
		return 0
	}
	for i := range d.Partitions {
		if d.Partitions[i].Active {
			active++
		}
	}
	return active
}
