package cluster

import (
	"context"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/internal/ydb"
)

// retention of the log: what lies further back than recent is of use to people only.
const retention = time.Hour

// ensureTimeout bounds one attempt to find or create the log.
const ensureTimeout = 10 * time.Second

// ensure creates the topic of the log if it is missing; an existing one costs no schema operation.
// A cluster that restricts retentions may reject ours, and then its default is used.
func (c *Cluster) ensure(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, ensureTimeout)
	defer cancel()
	resp, err := c.opts.Topics.DescribeTopic(ctx, &Ydb_Topic.DescribeTopicRequest{Path: c.log})
	if err = ydb.Operation(resp.GetOperation(), err, nil); !ydb.Missing(err) {
		return err
	}
	for _, keep := range []*durationpb.Duration{durationpb.New(retention), nil} {
		_, err = ydb.CreateTopic(ctx, c.opts.Topics, c.opts.Scheme, c.opts.Database, &Ydb_Topic.CreateTopicRequest{
			Path: c.log, PartitioningSettings: &Ydb_Topic.PartitioningSettings{MinActivePartitions: 1}, RetentionPeriod: keep,
			SupportedCodecs: &Ydb_Topic.SupportedCodecs{Codecs: []int32{int32(Ydb_Topic.Codec_CODEC_RAW)}},
		})
		if !ydb.SettingsRefused(err) {
			break
		}
	}
	return err
}
