package mixed_test

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

func TestDroppedTopicAPIDuplicatesAreCounted(t *testing.T) {
	t.Parallel()
	registry := prometheus.NewRegistry()
	measured := func(o *consumer.Options) { o.Registerer = registry }

	// Later versions of YDB skip such duplicates themselves.
	teststack.Run(t, teststack.Options{Profile: topicd.Profile253, Consumer: measured, Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		s.Metrics = registry
		queue := s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
		for i, id := range []string{"a", "a", "b", "a", "", ""} {
			s.WriteRecords("/local/q.fifo", 0, "", teststack.TextRecord(string(rune('0'+i)), "__key", "g", "message_deduplication_id", id))
		}
		sendWithID(s, queue, "send", "g", "c")
		sendWithID(s, queue, "retry", "g", "c")

		wantInOrder(s, queue, "0", "2", "4", "5", "send")
		if got := s.Metric("sqsgate_consumer_topic_api_duplicates_total"); got != 2 {
			t.Errorf("%d duplicates were counted, want 2", got)
		}
	})
}
