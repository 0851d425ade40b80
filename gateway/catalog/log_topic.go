package catalog

import (
	"context"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/ydb"
)

// logSpeed is the write speed of the log's topic, in bytes per second. Records queue up while a
// snapshot is written, and a snapshot of thousands of queues takes megabytes.
const logSpeed = 10 << 20

// ensureLog creates the log's topic and its consumer if they are missing. The topic always has one
// partition, because the catalog needs a total order of records. The server retains uncommitted
// records forever or, if it cannot do that, long enough for a new snapshot to be written.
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
