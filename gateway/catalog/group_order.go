package catalog

import (
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/catalog/internal/replica"
	"sqsgate/internal/ydb"
)

// alteration is like settings.alter for the topic t of e, but rejects a change that would reorder FIFO groups.
//
// Adding partitions to a topic without autopartitioning moves groups to other partitions, where their new messages
// overtake the older ones. An empty topic is no exception, because senders learn of the new partitions only later.
func alteration(view *replica.View, e *replica.Entry, t *Ydb_Topic.DescribeTopicResult, s settings, named []string) (*Ydb_Topic.AlterTopicRequest, error) {
	req, err := s.alter(e.Topic, t, named)
	if err != nil {
		return nil, err
	}

	adds := req.GetAlterPartitioningSettings().GetSetMinActivePartitions() > t.GetPartitioningSettings().GetMinActivePartitions()
	if adds && !ydb.AutoPartitioned(t) && view.HasFIFOEntry(e.Topic) {
		return nil, &AttributeError{"raising " + attrMinPartitions + " would reorder FIFO message groups, because the topic has no autopartitioning; " +
			"stop the senders, drain the topic's FIFO queues, and add the partitions in YDB"}
	}
	return req, nil
}
