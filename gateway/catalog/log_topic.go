package catalog

import (
	"context"
	"log/slog"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/catalog/internal/scheme"
	"sqsgate/internal/ydb"
)

// logSpeed is the write speed of the catalog log's topic, in bytes per second. Records queue up while a snapshot is
// written, and a snapshot of thousands of queues takes megabytes.
const logSpeed = 10 << 20

// createLog creates the catalog log's topic. It is the first topic of a deployment, so the database may still be
// starting and reject any settings. Every other topic is created after the log.
func (c *Catalog) createLog(ctx context.Context, maker *ydb.TopicMaker, wanted *ydb.WantedTopic) error {
	server := topicMaker{c.server}
	created, err := maker.Create(ctx, server, wanted, c.logger)
	if !created {
		return err
	}
	if err := maker.Improve(ctx, server, wanted, c.logger); err != nil {
		c.logger.LogAttrs(ctx, slog.LevelWarn, "cannot check whether the server accepts better settings; the catalog keeps its fallback settings",
			slog.String("topic", c.log), slog.Any("error", err))
	}
	return nil
}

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
	maker := new(ydb.TopicMaker)
	log := topicMaker{c.server}
	topic, err := c.server.Describe(ctx, c.log)
	if err == nil && topic == nil {
		if err := c.createLog(ctx, maker, wanted); err != nil {
			return err
		}
		topic, err = c.server.Describe(ctx, c.log)
	}
	if err != nil {
		return err
	}
	if topic, err = maker.Protect(ctx, log, wanted, topic, c.logger); err != nil {
		return retryChanging(err)
	}
	c.logKept.Store(int64(ydb.KeptFor(topic, logConsumer)))
	return c.loadRestores(ctx, topic)
}

// topicMaker adapts scheme.Client for ydb.TopicMaker.
type topicMaker struct{ *scheme.Client }

func (m topicMaker) Alter(ctx context.Context, req *Ydb_Topic.AlterTopicRequest) error {
	_, err := m.Client.Alter(ctx, req)
	return err
}
