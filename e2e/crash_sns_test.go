//go:build e2e

package e2e

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"

	"sqsgate/internal/testing/testcheck"
)

// TestKillFanOut kills the gateway while a FIFO topic fans out and splits. Publishers retry with
// the same deduplication ID, so every message must reach every matching queue exactly once.
func TestKillFanOut(t *testing.T) {
	t.Parallel()
	for _, deployment := range []string{embedded, separate} {
		t.Run(deployment, func(t *testing.T) {
			t.Parallel()
			d := newDeployment(t, deployment)
			a, hidden := d.Actions(t, jsonProtocol), attributes{"VisibilityTimeout": "600"}
			path, source := "sqsgate/sns/ledger.fifo", attributes{}
			if deployment == embedded { // which does not let Topic API clients alter the gateway's own topics
				path, source = "ledger", attributes{"YdbTopic": "ledger"}
				if err := d.YDB(t).Topic().Create(t.Context(), path, topicoptions.CreateWithMinActivePartitions(1), topicoptions.CreateWithMaxActivePartitions(8)); err != nil {
					t.Fatal(err)
				}
			}
			topic := createSNSTopic(t, d.SNS(t), "ledger.fifo", source)
			// Standard queues do not deduplicate, so they would show a repeated delivery.
			ordered, all, even := a.Create(t, "ordered.fifo", hidden), a.Create(t, "all", hidden), a.Create(t, "even", hidden)
			topic.subscribe(ordered, attributes{"RawMessageDelivery": "true"})
			topic.subscribe(all, attributes{"RawMessageDelivery": "true"})
			topic.subscribe(even, attributes{"RawMessageDelivery": "true", "FilterPolicy": `{"kind":["0"]}`})
			splitSoon(t, d, path)

			stop := publishGroups(topic, 8)
			kill := func() {
				pass(t, 100*time.Millisecond+time.Duration(rand.IntN(200))*time.Millisecond)
				d.KillGateway()
				d.StartGateway()
			}
			kill()
			awaitSplit(t, d, 1, path)
			kill()
			kill()
			published := stop()

			wantPublished(t, ordered, published, 1)
			wantPublished(t, all, published, 1)
			wantPublished(t, even, published, 2)
			for _, q := range []*Queue{ordered, all, even} {
				q.WantNone(0)
			}
		})
	}
}

// publishGroups publishes "GROUP/N" with N counting from 0 in each group, and with the attribute
// kind set to N modulo 2. stop lets each group publish once more, and returns the counts.
func publishGroups(topic *snsTopic, groups int) (stop func() []int) {
	ctx, counts := topic.t.Context(), make([]int, groups)
	var stopping atomic.Bool
	var publishers sync.WaitGroup
	topic.t.Cleanup(publishers.Wait)
	for group := range counts {
		publishers.Go(func() {
			for sequence := ""; ctx.Err() == nil; rest(ctx, 20*time.Millisecond) {
				last, body := stopping.Load(), fmt.Sprint(group, "/", counts[group])
				out, err := topic.client.Publish(ctx, &sns.PublishInput{
					TopicArn: topic.ARN, Message: &body, MessageDeduplicationId: &body, MessageGroupId: aws.String(strconv.Itoa(group)),
					MessageAttributes: kindOf(strconv.Itoa(counts[group] % 2)),
				}, func(o *sns.Options) { o.Retryer = aws.NopRetryer{} })
				if err != nil {
					if !isTransientPublishError(err) {
						topic.t.Errorf("publishing %s: %v", body, err)
						return
					}
					continue
				}
				if *out.SequenceNumber <= sequence {
					topic.t.Errorf("%s has the sequence number %s, which follows %s", body, *out.SequenceNumber, sequence)
				}
				sequence = *out.SequenceNumber
				counts[group]++
				if last {
					return
				}
			}
		})
	}
	return func() []int {
		stopping.Store(true)
		publishers.Wait()
		return counts
	}
}

// isTransientPublishError reports whether a failover or an overload can cause the error.
func isTransientPublishError(err error) bool {
	code := errorCode(err)
	return code == "ServiceUnavailable" || code == "Throttling" || strings.HasPrefix(code, "not of the API")
}

// wantPublished checks that a queue has every step-th message of each group once, and in order if it is FIFO.
func wantPublished(t *testing.T, q *Queue, published []int, step int) {
	t.Helper()
	want, got, left := make([][]int, len(published)), make([][]int, len(published)), 0
	for group, count := range published {
		for n := 0; n < count; n += step {
			want[group], left = append(want[group], n), left+1
		}
	}
	for deadline := time.Now().Add(30 * time.Second); left > 0 && time.Now().Before(deadline); {
		received := q.Receive(10, 1)
		for _, m := range received {
			var group, n int
			succeed(fmt.Sscanf(*m.Body, "%d/%d", &group, &n))(t)
			got[group], left = append(got[group], n), left-1
			deadline = time.Now().Add(30 * time.Second) // It limits a pause, because a busy machine drains slowly.
			if !q.isFIFO() {
				slices.Sort(got[group])
			}
		}

		if q.isFIFO() && len(received) > 0 {
			testcheck.Must(t, deleteAll(t.Context(), q, received))
		}
	}
	wantEqual(t, *q.URL, got, want)

	if left > 0 { // If the response to a receive was lost, its messages are still in flight.
		t.Logf("received %d messages, and %d are missing; visible, in flight and delayed: %v", len(slices.Concat(got...)), left, q.Counts())
	}
}
