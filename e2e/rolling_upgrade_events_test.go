//go:build e2e

package e2e

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sns"

	"sqsgate/internal/testing/testcheck"
)

const (
	eventBytes = 8192

	// laggingRate is the number of events per second that the write quota of a lagging queue allows.
	laggingRate = 4

	// minEventRate is the number of acknowledged events per second below which publishEvents catches up.
	minEventRate = 4 * laggingRate

	maxConcurrentEvents = 32
)

// lagging are the attributes of a queue that cannot keep up with publishEvents.
var lagging = attributes{"YdbPartitionWriteSpeedBytes": strconv.Itoa(laggingRate * eventBytes), "YdbMaxActivePartitions": "1"}

// publishEvents publishes numbered messages to a standard topic. If it falls behind minEventRate, it publishes several
// at once, so that a lagging queue has a backlog on a busy machine too. stop waits for one more acknowledgement, and
// returns for each number whether its publication was acknowledged.
func publishEvents(topic *snsTopic) (stop func() []bool) {
	var acknowledged []bool
	began := time.Now()

	stopPublishing := inBackground(topic.t, 20*time.Millisecond, func(int) error {
		overdue := int(time.Since(began).Seconds()*minEventRate) - countAcknowledged(acknowledged)
		results := make([]bool, min(max(overdue, 1), maxConcurrentEvents))

		var publishers sync.WaitGroup
		for i := range results {
			publishers.Go(func() { results[i] = publishEvent(topic, len(acknowledged)+i) })
		}
		publishers.Wait()

		acknowledged = append(acknowledged, results...)
		return nil
	})

	return func() []bool {
		stopPublishing()

		testcheck.Eventually(topic.t, 30*time.Second, "the acknowledgement of a last event", func() bool {
			ok := publishEvent(topic, len(acknowledged))
			acknowledged = append(acknowledged, ok)
			return ok
		})
		return acknowledged
	}
}

// publishEvent makes one attempt to publish an event, and reports whether it was acknowledged.
func publishEvent(topic *snsTopic, number int) bool {
	body := fmt.Sprintf("%-*d", eventBytes, number)
	noRetries := func(o *sns.Options) { o.Retryer = aws.NopRetryer{} }

	_, err := topic.client.Publish(topic.t.Context(), &sns.PublishInput{TopicArn: topic.ARN, Message: &body}, noRetries)
	if err != nil && !isTransientPublishError(err) {
		topic.t.Errorf("publishing event %d: %v", number, err)
	}
	return err == nil
}

func countAcknowledged(acknowledged []bool) int {
	count := 0
	for _, ok := range acknowledged {
		if ok {
			count++
		}
	}
	return count
}

// wantLagging checks that a queue has some of the acknowledged events, but fewer than half. A few missing ones would
// prove nothing, because every subscription delivers after the acknowledgement.
func wantLagging(t *testing.T, q *Queue, acknowledged []bool) {
	t.Helper()
	delivered := succeed(strconv.Atoi(q.Counts()[0]))(t)
	published := countAcknowledged(acknowledged)

	if delivered == 0 || delivered >= published/2 {
		t.Errorf("%s has %d of %d acknowledged events, want some but fewer than half", *q.URL, delivered, published)
	}
}

// wantEvents checks that a queue has each acknowledged event once, and every other one at most once.
func wantEvents(t *testing.T, q *Queue, acknowledged []bool) {
	t.Helper()
	copies := make([]int, len(acknowledged))
	missing := func() (numbers []int) {
		for n, must := range acknowledged {
			if must && copies[n] == 0 {
				numbers = append(numbers, n)
			}
		}
		return numbers
	}
	for deadline := time.Now().Add(30 * time.Second); time.Now().Before(deadline); {
		received := q.Receive(10, 1)
		for _, m := range received {
			n := succeed(strconv.Atoi(strings.TrimSpace(*m.Body)))(t)
			copies[n]++
			if copies[n] > 1 {
				t.Errorf("%s has event %d twice", *q.URL, n)
				continue
			}
			deadline = time.Now().Add(30 * time.Second) // It limits a pause, because a longer test has more events.
		}
		if len(received) == 0 && len(missing()) == 0 {
			return
		}
	}
	t.Errorf("%s lacks the events %v of %d; visible, in flight and delayed: %v", *q.URL, missing(), countAcknowledged(acknowledged), q.Counts())
}
