package mixed_test

import (
	"bytes"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/gateway"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// Each of these small records expands to 1 MiB in its dead letter. A batch of moves is in memory until all of it is
// stored, so its size shows in how far the dead-letter queue gets ahead of the finished moves.
func TestDecompressedDeadLettersAreMovedInBoundedBatches(t *testing.T) {
	t.Parallel()
	const count, perBatch = 30, 17
	record := teststack.GzipRecord(t, bytes.Repeat([]byte("x"), 1<<20))
	record.Metadata = []codec.Item{item("token", strings.Repeat("t", 4000))}

	withMetrics := func(o *gateway.Options) { o.Registerer = prometheus.NewRegistry() }
	teststack.Run(t, teststack.Options{Gateway: withMetrics}, func(t *testing.T, s *teststack.Stack) {
		dead := s.CreateQueue("dead", nil)
		jobs := s.CreateQueue("jobs", teststack.RedriveTo("dead"))
		for range count {
			s.WriteRecords("/local/jobs", 0, "", record)
		}
		for range count {
			s.Receive(jobs, object{"MaxNumberOfMessages": 1, "VisibilityTimeout": 10, "WaitTimeSeconds": 1})
		}

		var written atomic.Int64
		s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			m, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromClient)
			if n := len(m.GetWriteRequest().GetMessages()); p.Path == "/local/dead" && n > 0 {
				if ahead := int(written.Add(int64(n))) - s.Metric("sqsgate_deadletter_moved_total"); ahead > perBatch {
					t.Errorf("a batch has at least %d messages, want at most %d", ahead, perBatch)
				}
			}
			return topicd.Fault{}
		})
		testcheck.Sleep(time.Minute)
		s.Receive(jobs, nil) // It starts the moves.
		testcheck.Sleep(time.Minute)

		if written.Load() != count {
			t.Errorf("%d dead letters were written, want %d", written.Load(), count)
		}
		s.WantVisible(dead, count)
	})
}
