package catalog

import (
	"context"
	"time"

	"sqsgate/internal/ydb"
)

// A queue expires messages only once a gateway has loaded it, that is, begun to read with its consumer. Until then, the
// backlog of an existing topic is intact, and the first MessageRetentionPeriod that somebody sets applies to all of it.

// CheckNeverLoaded reports whether q is known not to have expired any message by the default MessageRetentionPeriod.
// That holds for a discovered, unused queue (CheckOnlyFound). It also holds if CreateQueue has added q to an existing
// topic without that attribute, and no gateway has loaded q since.
func (c *Catalog) CheckNeverLoaded(ctx context.Context, q *Queue) (bool, error) {
	return c.ownership.checkNeverLoaded(ctx, q)
}

func (o *ownership) checkNeverLoaded(ctx context.Context, q *Queue) (bool, error) {
	if q.LacksChosenPeriod() && o.journals != nil {
		journal, err := o.server.DescribePartitions(ctx, ydb.DescribeRequest{Path: o.journals.Path(*q), Stats: true})
		if err != nil {
			return false, err
		}
		if journal.Topic != nil { // A gateway that loads a queue first writes to its journal.
			return !wasWritten(journal), nil
		}
	}
	return o.checkOnlyFound(ctx, q)
}

// TopicIsYoungerThan reports whether the topic of q is known to have been created within the given time.
func (c *Catalog) TopicIsYoungerThan(q *Queue, age time.Duration) bool {
	created, known := ydb.CreationTime(q.TopicCreated)
	return known && c.ServerTime().Sub(created) < age
}
