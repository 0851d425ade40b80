package worker_test

import (
	"context"
	"strconv"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/internal/testing/testcheck"
)

// This file has the longer scenarios of the table in wait_table_test.go.

// mortal is the client of a process that can be killed. From then on, it receives and changes nothing.
type mortal struct {
	*sqs.Client
	life context.Context //nolint:containedctx // It ends with the process.
}

func (c mortal) ReceiveMessage(
	ctx context.Context, in *sqs.ReceiveMessageInput, options ...func(*sqs.Options),
) (*sqs.ReceiveMessageOutput, error) {
	if err := c.life.Err(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.life, cancel)()
	return c.Client.ReceiveMessage(ctx, in, options...)
}

func (c mortal) ChangeMessageVisibilityBatch(
	ctx context.Context, in *sqs.ChangeMessageVisibilityBatchInput, options ...func(*sqs.Options),
) (*sqs.ChangeMessageVisibilityBatchOutput, error) {
	if c.life.Err() != nil {
		return &sqs.ChangeMessageVisibilityBatchOutput{}, nil
	}
	return c.Client.ChangeMessageVisibilityBatch(ctx, in, options...)
}

// kills ends the only instance ten times in an outage. A message may be in a handler at two of them.
func (c *sink) kills() {
	const lifetime, repaired = 15 * time.Second, 160 * time.Second
	c.visibility = 10 * time.Second
	c.maxCount = 3
	c.fails = func(int) bool { return c.now() < repaired }
	c.add(100)

	for i := range 10 {
		life, kill := context.WithCancel(c.t.Context())
		c.server = mortal{c.client, life}
		r := c.start(false)
		testcheck.Sleep(lifetime + time.Duration(i)*97*time.Millisecond) // at various times between two probes
		kill()
		testcheck.Must(c.t, r.end())
	}
	c.server = c.client
	c.start(false)
	c.expectStored(repaired, 15*time.Second)
}

// sharedBacklog has 90 jobs of four seconds, and two more instances from the end of the outage on.
func (c *sink) sharedBacklog() {
	const jobs, jobTime, repaired = 90, 4 * time.Second, 65 * time.Second
	c.bulkSize = 1
	c.fails = func(int) bool { return c.now() < repaired }
	c.delay = func(n int) time.Duration {
		if c.fails(n) {
			return 0
		}
		return jobTime
	}
	c.add(jobs)
	fleet := []*running{c.start(false)}
	testcheck.Sleep(repaired - c.now())
	fleet = append(fleet, c.start(false), c.start(false))

	expectEach := func(least int) {
		for i, r := range fleet {
			if done := r.outcomes("ack"); done < least {
				c.t.Errorf("instance %d has done %d jobs after %s, want at least %d", i, done, c.now()-repaired, least)
			}
		}
	}
	testcheck.Sleep(10*time.Second + jobTime)
	expectEach(1)
	c.expectStored(repaired, 25*time.Second)
	expectEach(jobs / 5)
}

// manyFail has count failing messages, each followed by a healthy one. Then come two single healthy ones, and a burst.
func (c *sink) manyFail(count int, restart bool) {
	const limit = 30 * time.Second
	c.latency = 10 * time.Millisecond
	c.fails = func(n int) bool { return n < 2*count && n%2 == 0 }
	awaitHealthy := func() {
		for range limit / time.Second {
			testcheck.Sleep(time.Second)
			if c.storedCount() == len(c.sent)-count {
				break
			}
		}
		c.checkStored(0, limit)
	}

	c.add(2 * count)
	r := c.start(false)
	awaitHealthy()
	if restart {
		testcheck.Must(c.t, r.end())
		c.start(false)
	}
	for _, healthy := range []int{1, 1, 200} {
		testcheck.Sleep(5 * time.Second)
		c.add(healthy)
		awaitHealthy()
	}
	c.expect(c.deadLetters(), "0", "0")
}

func (c *sink) storedCount() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.stored)
}

// badHead has one group, whose first message always fails. The instance is replaced deploys times.
func (c *sink) badHead(deploys int) {
	const retention = 2 * time.Minute
	attributes := map[string]string{"MessageRetentionPeriod": strconv.Itoa(int(retention.Seconds()))}
	request := &sqs.SetQueueAttributesInput{QueueUrl: &c.url, Attributes: attributes}
	_, err := c.client.SetQueueAttributes(c.t.Context(), request)
	testcheck.Must(c.t, err)
	c.groups = 1
	c.fails = func(n int) bool { return n == 0 }
	c.add(30)

	r := c.start(false)
	for range deploys {
		testcheck.Sleep(retention / time.Duration(deploys))
		testcheck.Must(c.t, r.end())
		r = c.start(false)
	}
	testcheck.Sleep(retention - c.now())

	c.checkStored(0, retention)
	c.expectDeadLetters(c.url, "0")
}
