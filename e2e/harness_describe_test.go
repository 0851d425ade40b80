//go:build e2e

package e2e

import (
	"context"
	"path"
	"testing"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	sdk "github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/retry"

	"sqsgate/internal/ydb"
)

// topicOf returns the path of a queue's topic, relative to the database.
func (d *Deployment) topicOf(queue string) string {
	if d.root == "" {
		return queue
	}
	return path.Join(d.root, "queues", queue)
}

func topicsOf(db *sdk.Driver) Ydb_Topic_V1.TopicServiceClient {
	return Ydb_Topic_V1.NewTopicServiceClient(sdk.GRPCConn(db))
}

// describePartitions returns the partitions of a topic, with their offsets if a consumer is given. It returns nil if
// the context has ended or the server has no complete description at the moment, as during a split.
func describePartitions(ctx context.Context, t *testing.T, db *sdk.Driver, topic, consumer string) []ydb.Partition {
	t.Helper()
	described, err := ydb.Describe(ctx, topicsOf(db), ydb.DescribeRequest{Path: path.Join(db.Name(), topic), Consumer: consumer})
	if err == nil {
		return described.Partitions
	}

	isTemporary := ydb.Retryable(err) || retry.Check(err).MustRetry(true) // The driver can briefly lack a connection.
	if ctx.Err() == nil && !isTemporary {
		t.Error(err)
	}
	return nil
}

// partitions returns the number of a topic's partitions, including split ones, or 0 if it is not known.
func partitions(ctx context.Context, t *testing.T, db *sdk.Driver, topic string) int {
	t.Helper()
	return len(describePartitions(ctx, t, db, topic, ""))
}

// allCommitted reports whether the consumer has committed every partition of the topic to its end.
func allCommitted(t *testing.T, db *sdk.Driver, topic, consumer string) bool {
	t.Helper()
	described := describePartitions(t.Context(), t, db, topic, consumer)
	for _, p := range described {
		if p.Committed != p.End {
			return false
		}
	}
	return len(described) > 0
}
