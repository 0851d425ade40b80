package replica

import (
	"context"
	"errors"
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
func (l *Log) createLog(ctx context.Context, maker *ydb.TopicMaker, wanted *ydb.WantedTopic) error {
	server := scheme.TopicMaker{Client: l.server}
	created, err := maker.Create(ctx, server, wanted, l.logger)
	if !created {
		return err
	}
	if err := maker.Improve(ctx, server, wanted, l.logger); err != nil {
		l.logger.LogAttrs(ctx, slog.LevelWarn, "cannot check whether the server accepts better settings; the catalog keeps its fallback settings",
			slog.String("topic", l.topic), slog.Any("error", err))
	}
	return nil
}

// ensureLog creates the log's topic and its consumer if they are missing. The topic always has one
// partition, because the catalog needs a total order of records. The server retains uncommitted
// records forever or, if it cannot do that, long enough for a new snapshot to be written.
func (l *Log) ensureLog(ctx context.Context) error {
	wanted := &ydb.WantedTopic{
		Request: &Ydb_Topic.CreateTopicRequest{
			Path:                 l.topic,
			PartitioningSettings: &Ydb_Topic.PartitioningSettings{MinActivePartitions: 1},
		},
		Consumer: ConsumerName, Speeds: []int64{logSpeed, 1 << 20, 0},
		Keeps: ydb.StateKeeps(),
	}
	maker := new(ydb.TopicMaker)
	log := scheme.TopicMaker{Client: l.server}
	topic, err := l.server.Describe(ctx, l.topic)
	if err == nil && topic == nil {
		if err := l.createLog(ctx, maker, wanted); err != nil {
			return err
		}
		topic, err = l.server.Describe(ctx, l.topic)
	}
	if err != nil {
		return err
	}
	if topic, err = maker.Protect(ctx, log, wanted, topic, l.logger); err != nil {
		return retryChanging(err)
	}
	l.SetRetention(ydb.KeptFor(topic, ConsumerName))
	return l.loadRestores(ctx, topic)
}

// retryChanging turns the error for a concurrently altered topic into ErrUnavailable.
func retryChanging(err error) error {
	if errors.Is(err, ydb.ErrChanging) {
		return scheme.Unavailable(err)
	}
	return err
}
