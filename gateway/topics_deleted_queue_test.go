package gateway_test

import (
	"sync/atomic"
	"testing"
	"time"

	"sqsgate/topicd"
)

func TestDeliveriesToADeletedQueueDescribeItRarely(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{log: new(logLines)}, func(t *testing.T, s *stack) {
		topic := s.fanOut("t", nil)
		s.subscribeRaw(topic, "q")
		var described atomic.Int64
		s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Method == "DescribeTopic" && p.Direction == topicd.FromClient && p.Path == "/local/q" {
				described.Add(1)
			}
			return topicd.Fault{}
		})
		s.writeBodies(topic, "first")
		elapse(t, 200*time.Millisecond)
		once := described.Load()
		for _, body := range numbers(0, 20) {
			s.writeBodies(topic, body)
			elapse(t, 200*time.Millisecond)
		}
		if got := described.Load(); once == 0 || got != once {
			t.Errorf("one publication made %d calls, and 21 made %d", once, got)
		}
		s.wantOutcomes("t", "q", 0, 0, 0, 21)

		s.create("q", nil)
		s.writeBodies(topic, "created")
		s.wantBodies("q", "created")
	})
}
