package catalog

import (
	"context"
	"fmt"
	"strconv"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/ydb"
)

// TopicAttributes returns the settings that the topic of q has, under the names of the attributes that set them.
// It asks the server, because the stored attributes do not determine them: the defaults can change, and other
// consumers and applications can alter the topic. The errors are ErrNotFound and ErrUnavailable.
func (c *Catalog) TopicAttributes(ctx context.Context, q *Queue) (map[string]string, error) {
	t, err := c.server.Describe(ctx, q.Topic)
	if err := checkDescribed(q, t, err); err != nil {
		return nil, err
	}
	return map[string]string{
		attrMinPartitions:  strconv.FormatInt(t.GetPartitioningSettings().GetMinActivePartitions(), 10),
		attrMaxPartitions:  strconv.FormatInt(maxPartitionsOf(t), 10),
		attrWriteSpeed:     strconv.FormatInt(t.GetPartitionWriteSpeedBytesPerSecond(), 10),
		attrTopicRetention: strconv.FormatInt(t.GetRetentionPeriod().GetSeconds(), 10),
	}, nil
}

// checkDescribed returns an error unless t, which the server has returned with err, describes the topic of q.
func checkDescribed(q *Queue, t *Ydb_Topic.DescribeTopicResult, err error) error {
	if err != nil {
		return asUnavailable(err)
	}
	if t == nil || !ydb.SameTopic(q.TopicCreated, ydb.TopicID(t.GetSelf())) {
		return fmt.Errorf("describing %s: %w", q.Topic, ErrNotFound)
	}
	return nil
}

// maxPartitionsOf returns the maximum number of active partitions. A topic without autopartitioning may report 0.
func maxPartitionsOf(t *Ydb_Topic.DescribeTopicResult) int64 {
	p := t.GetPartitioningSettings()
	return max(p.GetMinActivePartitions(), p.GetMaxActivePartitions())
}
