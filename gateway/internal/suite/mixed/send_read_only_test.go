package mixed_test

import (
	"testing"

	"sqsgate/internal/testing/teststack"
)

func TestSendToChangefeedIsUnsupported(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	s.AddChangefeed("orders/feed")
	q := s.Call("GetQueueUrl", object{"QueueName": "orders/feed"})["QueueUrl"]
	if code := s.ErrorCode("SendMessage", object{"QueueUrl": q, "MessageBody": "x"}); code != "AWS.SimpleQueueService.UnsupportedOperation" {
		t.Errorf("got %s", code)
	}
}
