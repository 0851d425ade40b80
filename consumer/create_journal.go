package consumer

import "context"

// CreateJournal creates the journal of a queue without opening the queue, so that an exceeded database limit is reported
// when the queue is created and not at its first receive. It is idempotent. Errors are those of the topic server.
func (c *Consumer) CreateJournal(ctx context.Context, spec Spec) error {
	_, err := c.journals.Ensure(ctx, c.journalPath(&spec), spec.newJournalPartitions(c.activePartitions(ctx, &spec)), nil)
	return err
}

// JournalPath returns the path of a queue's journal, which exists once the queue has been created or opened.
func (c *Consumer) JournalPath(spec Spec) string { return c.journalPath(&spec) }

// activePartitions counts a shard's active partitions if the queue is created on an existing topic. It returns 0 for a
// topic that a gateway created, and if DescribeTopic fails. CreateQueue reports that failure itself.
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
