package gateway_test

import (
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testcheck"
	"sqsgate/topicd"
)

func TestCountOfAnIdleQueueWithoutItsConsumer(t *testing.T) {
	t.Parallel()
	for _, profile := range []topicd.Profile{topicd.Profile251, topicd.ProfileMain} {
		inBubble(t, parts{profile: profile}, func(_ *testing.T, s *stack) {
			queue := s.create("q@c", nil)
			s.wantVisible(queue, 0)
			testcheck.Elapse(70 * time.Second) // The read session has ended, so only a description can show the loss.

			s.alter(&Ydb_Topic.AlterTopicRequest{Path: "/local/q", DropConsumers: []string{"c"}})
			s.wantError("GetQueueAttributes", object{"QueueUrl": queue, "AttributeNames": []string{"All"}}, 400, "QueueDoesNotExist")
		})
	}
}
