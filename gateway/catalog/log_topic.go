package catalog

import (
	"context"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/ydb"
)

// logSpeed of the log's topic, bytes per second. Callers wait behind a snapshot, which has megabytes where
// there are thousands of queues.
const logSpeed = 10 << 20

// ensureLog makes the log's topic and its consumer if they are missing. One
// partition for ever: order over all records is what makes it a catalogue. Nothing
// behind the consumer's offset is removed, or, where the server cannot do that, not
// for long enough to write it again.
func (c *Catalog) ensureLog(ctx context.Context) error {
	wanted := &ydb.WantedTopic{
		Request: &Ydb_Topic.CreateTopicRequest{
			Path:                 c.log,
			PartitioningSettings: &Ydb_Topic.PartitioningSettings{MinActivePartitions: 1},
		},
		Consumer: logConsumer, Speeds: []int64{logSpeed, 1 << 20, 0},
		Keeps: ydb.StateKeeps(),
	}
	maker, log := new(ydb.TopicMaker), topicMaker{c.server}
	topic, err := c.server.describe(ctx, c.log)
	if err == nil && topic == nil {
		if _, err := maker.Create(ctx, log, wanted, c.logger); err != nil {
			return err
		}
		topic, err = c.server.describe(ctx, c.log)
	}
	if err != nil {
		return err
	}
	if topic, err = maker.Protect(ctx, log, wanted, topic, c.logger); err != nil {
		return retryChanging(err)
	}
	c.logKept.Store(int64(ydb.KeptFor(topic, logConsumer)))
	return nil
}
