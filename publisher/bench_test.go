package publisher_test

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/internal/testing/testcheck"
)

// BenchmarkPublish alternates between the SDK's SendMessage and Publish, so that noise affects
// both. It reports their median durations. The difference should stay below a millisecond.
func BenchmarkPublish(b *testing.B) {
	for _, queue := range []string{"q", "q.fifo"} {
		b.Run(queue, func(b *testing.B) {
			p, client, url := openOnGateway(b, queue, nil)
			m := padded("a", 100)

			var plain, published []time.Duration
			for b.Loop() {
				in := &sqs.SendMessageInput{QueueUrl: &url, MessageBody: &m.Body, MessageGroupId: &m.GroupID}
				if queue == "q.fifo" {
					in.MessageDeduplicationId = aws.String(strconv.Itoa(len(plain)))
				}

				begin := time.Now()
				_, err := client.SendMessage(b.Context(), in)
				plain = append(plain, time.Since(begin))
				testcheck.Must(b, err)

				begin = time.Now()
				_, err = p.Publish(b.Context(), m)
				published = append(published, time.Since(begin))
				testcheck.Must(b, err)
			}

			b.ReportMetric(medianMicroseconds(plain), "µs/SendMessage")
			b.ReportMetric(medianMicroseconds(published), "µs/Publish")
			b.ReportMetric(medianMicroseconds(published)/medianMicroseconds(plain), "ratio")
		})
	}
}

func medianMicroseconds(durations []time.Duration) float64 {
	slices.Sort(durations)
	return float64(durations[len(durations)/2].Microseconds())
}
