package load

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/cmd/sqsload/internal/payload"
	"sqsgate/topicclient"
)

// jsonLines returns lines of 200 and 600 bytes that need escaping in a request.
func jsonLines() (lines []payload.Line) {
	for _, size := range []int{200, 600} {
		lines = append(lines, payload.Line{Body: fmt.Appendf(nil, "{\"text\":\"%s\\\"ü\"\t}", strings.Repeat("x", size-16))})
	}
	return lines
}

// quarterTopics has writers that compress each body to a quarter, or fail.
type quarterTopics struct {
	*fakeTopics
	err error
}

func (q quarterTopics) Writer(ctx context.Context, queue, codec string) (TopicWriter, error) {
	w, err := q.fakeTopics.Writer(ctx, queue, codec)
	return &quarterWriter{TopicWriter: w, err: q.err}, err
}

type quarterWriter struct {
	TopicWriter
	err             error
	messages, bytes atomic.Int64
}

func (w *quarterWriter) Write(ctx context.Context, messages []TopicMessage) error {
	if w.err != nil {
		return w.err
	}
	for _, m := range messages {
		w.messages.Add(1)
		w.bytes.Add(int64(len(m.Body) / 4))
	}
	return w.TopicWriter.Write(ctx, messages)
}

func (w *quarterWriter) Stats() topicclient.WriterStats {
	return topicclient.WriterStats{Written: w.messages.Load(), WrittenBytes: w.bytes.Load()}
}

func TestTopicShare(t *testing.T) {
	// A message costs 400 bytes and 200 of metadata through SQS, and 100 and 80 through the Topic API.
	for share, wantStored := range map[float64]float64{0: 600, 0.25: 495, 1: 180} {
		for _, scenario := range []Scenario{CycleBatch, Mixed} {
			synctest.Test(t, func(t *testing.T) {
				var sends atomic.Int64
				queue := &fake{fifo: true, before: func(_ http.ResponseWriter, _ *http.Request, action string) bool {
					if action == "SendMessageBatch" {
						sends.Add(1)
					}
					return false
				}}

				shown := runShown(t, queue, Options{
					Scenario: scenario, FIFO: true, Connections: 2, Rate: 10, Duration: 10 * time.Second, Lines: jsonLines(),
					Topics: quarterTopics{fakeTopics: &fakeTopics{queue: queue}}, TopicShare: &share, Codecs: []string{"zstd"},
				})
				r := shown.json
				if r.Ledger.Sent != 1000 || r.Ledger.Deleted != 1000 || r.Broken() != 0 || r.Verdict().Missed {
					t.Errorf("%s, %g: %+v", scenario, share, r.Ledger)
				}

				writes := r.Calls["topic: send"].Calls
				tolerance := math.Ceil(share * (1 - share)) // One call, but none for 0% and 100%.
				if writes+sends.Load() != 100 || math.Abs(float64(writes)-100*share) > tolerance {
					t.Errorf("%s, %g: %d writes and %d sends", scenario, share, writes, sends.Load())
				}
				shown.expect(t, fmt.Sprintf("stored as about %g bytes", wantStored), true)
				shown.expect(t, "header overwrites", share > 0)
			})
		}
	}
}

func TestFailedTopicSends(t *testing.T) {
	for _, tc := range []struct {
		err              error
		code             string
		rejected, unsure int64
	}{
		{fmt.Errorf("%w: %w", topicclient.ErrNotWritten, topicclient.ErrThrottled), "send: RequestThrottled", 3, 0},
		{context.DeadlineExceeded, "send: timeout", 0, 3},
	} {
		synctest.Test(t, func(t *testing.T) {
			queue := &fake{}
			topics := quarterTopics{&fakeTopics{queue: queue}, tc.err}
			shown := runShown(t, queue, Options{Scenario: Cycle, Connections: 1, Rate: 1, Duration: 3 * time.Second, Topics: topics, TopicShare: new(1.0)})

			r := shown.json
			if r.Errors[tc.code] != 3 || r.Ledger.Rejected != tc.rejected || r.Ledger.Unsure != tc.unsure || !r.Verdict().Missed {
				t.Errorf("%v: %v, %+v", tc.err, r.Errors, r.Ledger)
			}
			shown.expect(t, tc.err.Error(), true)
		})
	}
}
