package cluster_test

import (
	"testing"

	"sqsgate/codec"
	"sqsgate/internal/testing/teststack"
)

func TestEveryGatewayGivesTheReasonForARejectedSend(t *testing.T) {
	t.Parallel()
	teststack.RunFleet(t, func(_ *testing.T, f *teststack.Fleet) {
		q := f.All[0].CreateQueue("q.fifo", object{"FifoQueue": "true"})
		f.All[0].LimitCodecs("/local/q.fifo", codec.Gzip)

		for _, m := range f.All {
			send := object{"QueueUrl": q, "MessageBody": "x", "MessageGroupId": "g", "MessageDeduplicationId": m.Name}
			m.WantError("SendMessage", send, 400, "codec is invalid")
		}
	})
}
