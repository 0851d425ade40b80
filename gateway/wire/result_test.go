package wire

import (
	"bytes"
	"slices"
	"testing"

	"sqsgate/gateway/api"
)

// The response budget counts only the final buffer, so the encoder must not grow it repeatedly.
func TestLargeResponseIsAllocatedOnce(t *testing.T) {
	message := api.ReceivedMessage{Body: bytes.Repeat([]byte("x"), 1<<20)}
	result := &api.ReceiveMessageResult{Messages: slices.Repeat([]api.ReceivedMessage{message}, 10)}
	buffers := testing.AllocsPerRun(3, func() {
		var e Encoder
		e.Reset(JSON, "ReceiveMessage", "id")
		e.ReceiveMessage(result)
	})
	if buffers > 2 { // slices.Grow takes two under the race detector
		t.Errorf("%v buffers for one answer", buffers)
	}
}

func TestQuotesDoNotGrowTheBuffer(t *testing.T) {
	message := api.ReceivedMessage{Body: bytes.Repeat([]byte(`"a",`), 50_000)}
	result := &api.ReceiveMessageResult{Messages: []api.ReceivedMessage{message}}
	for _, format := range []Format{JSON, XML} {
		buffers := testing.AllocsPerRun(3, func() {
			var e Encoder
			e.Reset(format, "ReceiveMessage", "id")
			e.ReceiveMessage(result)
		})
		if buffers > 2 { // slices.Grow takes two under the race detector
			t.Errorf("%s: %v buffers for one response", format.ContentType(), buffers)
		}
	}
}
