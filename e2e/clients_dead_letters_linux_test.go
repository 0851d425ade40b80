//go:build e2e

package e2e

import (
	"encoding/base64"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
)

// finishJobs waits until every job is either done or a dead letter, and the queues are empty. It checks the order of the
// FIFO jobs, that failed jobs were retried, and that only those that always fail have become dead letters.
func (c *clientCluster) finishJobs(app *clientApp, step string) {
	c.t.Helper()
	app.awaitConfirmations()
	awaitEmptyQueues(c.Deployment, app)

	// Symfony moves the failed jobs of both queues to the standard one.
	queues := []*Queue{existingQueue(c.t, c.Deployment, "dead"), existingQueue(c.t, c.Deployment, "dead.fifo")}
	isPending := func(job clientJob) bool { return !c.isDeadLetter(job) }
	app.await("all jobs are done or dead letters after "+step, func() bool {
		hasReceived := c.collectDeadLetters(queues)
		return !hasReceived && !slices.ContainsFunc(app.lacking("done"), isPending)
	})

	for _, job := range app.submitted {
		runs := app.count("started", job)
		if c.isDeadLetter(job) && !job.is(poisonJob) {
			c.t.Fatalf("after %s, the healthy job %s is a dead letter; it has run %d times", step, job.name, runs)
		}
		if !job.is(ordinaryJob) && runs < 2 {
			c.t.Fatalf("after %s, %s has run %d times, want a retry", step, job.name, runs)
		}
	}

	app.finishJobs(step)
}

// collectDeadLetters receives once from each queue, and reports whether there were any messages.
func (c *clientCluster) collectDeadLetters(queues []*Queue) bool {
	known := len(c.deadLetters)
	for _, q := range queues {
		for _, letter := range q.Receive(10, 0) {
			c.deadLetters = append(c.deadLetters, aws.ToString(letter.Body))
			q.Delete(letter)
		}
	}

	return len(c.deadLetters) > known
}

func (c *clientCluster) isDeadLetter(job clientJob) bool {
	return slices.ContainsFunc(c.deadLetters, func(body string) bool { return carriesJob(body, job) })
}

// carriesJob reports whether a message body contains a job's name. Celery encodes its bodies as base64.
func carriesJob(body string, job clientJob) bool {
	if decoded, err := base64.StdEncoding.DecodeString(body); err == nil {
		body = string(decoded)
	}
	return strings.Contains(body, job.name)
}
