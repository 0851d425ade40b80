package sqs_test

import (
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

func TestCountOfAnIdleQueueWithoutItsConsumer(t *testing.T) {
	t.Parallel()
	for _, profile := range []topicd.Profile{topicd.Profile251, topicd.ProfileMain} {
		teststack.Run(t, teststack.Options{Profile: profile}, func(_ *testing.T, s *teststack.Stack) {
			queue := s.CreateQueue("q@c", nil)
			s.WantVisible(queue, 0)
			testcheck.Elapse(70 * time.Second) // The read session has ended, so only a description can show the loss.

			s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/q", DropConsumers: []string{"c"}})
			s.WantError("GetQueueAttributes", object{"QueueUrl": queue, "AttributeNames": []string{"All"}}, 400, "QueueDoesNotExist")
		})
	}
}
