package gateway_test

import "testing"

func TestSendToChangefeedIsUnsupported(t *testing.T) {
	t.Parallel()
	s := newStack(t, nil)
	s.addChangefeed("orders/feed")
	q := s.call("GetQueueUrl", object{"QueueName": "orders/feed"})["QueueUrl"]
	if code := s.rejected("SendMessage", object{"QueueUrl": q, "MessageBody": "x"}); code != "AWS.SimpleQueueService.UnsupportedOperation" {
		t.Errorf("got %s", code)
	}
}
