package scheme

import (
	"context"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

// TopicMaker adapts a Client for ydb.TopicMaker.
type TopicMaker struct{ *Client }

// Alter alters a topic.
func (m TopicMaker) Alter(ctx context.Context, req *Ydb_Topic.AlterTopicRequest) error {
	_, err := m.Client.Alter(ctx, req)
	return err
}
