package mixed_test

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
)

// life is one queue with its SQS and Topic API clients. Its methods are the steps of a history.
type life struct {
	*deployment
	events *testfault.Events
	queue  string // also the name of the topic
	url    *string

	producers []*producer
	consumers []*sdkConsumer
	worker    *worker
}

// runLife runs a history on a new queue in virtual time, and then checks all clients.
func runLife(t *testing.T, queue string, latency time.Duration, history func(*life)) {
	events := testfault.RecordEvents(t)
	synctest.Test(t, func(t *testing.T) {
		l := &life{deployment: deploy(t, latency), events: events, queue: queue}
		fifo := strings.HasSuffix(queue, ".fifo")
		l.createQueue(fifo)

		l.producers = []*producer{{life: l, kind: sqsSender, inFlight: 4}, {life: l, kind: groupWriter, inFlight: 4}}
		l.worker = &worker{life: l, ledger: newLedger(fifo)}
		l.worker.start()
		defer l.stopClients()

		history(l)
		l.check()
	})
}

func (l *life) createQueue(fifo bool) {
	attributes := map[string]string{"YdbMaxActivePartitions": "32"}
	if fifo {
		attributes["FifoQueue"] = "true"
		attributes["ContentBasedDeduplication"] = "true"
	}

	out, err := l.sqs.CreateQueue(l.t.Context(), &sqs.CreateQueueInput{QueueName: &l.queue, Attributes: attributes})
	testcheck.Must(l.t, err)
	l.url = out.QueueUrl
}

func (l *life) stopClients() {
	l.closeWriters()
	l.worker.stop()
	for _, c := range l.consumers {
		c.stop()
	}
}

func (l *life) closeWriters() {
	for _, p := range l.producers {
		p.closeWriter()
	}
}

// writeDuring lets all producers write for some milliseconds, concurrently with a step.
func (l *life) writeDuring(step func()) {
	var writing sync.WaitGroup
	defer writing.Wait()

	for _, p := range l.producers {
		writing.Go(func() {
			p.produce()
			p.produce()
		})
	}
	step()
}

// write lets all producers write, and gives the readers time to receive the messages.
func (l *life) write() {
	l.writeDuring(func() {})
	testcheck.Sleep(time.Second)
}

// raiseMinimum splits partitions until the given number of them is active.
func (l *life) raiseMinimum(active int) {
	_, err := l.sqs.SetQueueAttributes(l.t.Context(), &sqs.SetQueueAttributesInput{
		QueueUrl: l.url, Attributes: map[string]string{"YdbMinActivePartitions": strconv.Itoa(active)},
	})
	testcheck.Must(l.t, err)
}

func (l *life) alter(change topicoptions.AlterOption) {
	ctx, cancel := context.WithTimeout(l.t.Context(), patience)
	defer cancel()
	testcheck.Must(l.t, l.db.Topic().Alter(ctx, l.queue, change))
}

// expire lets retention remove the messages above an age. The queue's own consumer protects those that it still needs.
func (l *life) expire(age time.Duration) {
	l.alter(topicoptions.AlterWithRetentionPeriod(age))
	testcheck.Sleep(2 * retentionEvery)
	l.alter(topicoptions.AlterWithRetentionPeriod(24 * time.Hour)) // longer than any history
}

// purge purges the queue, which must not affect the other consumers. No producer may write meanwhile.
func (l *life) purge() {
	_, err := l.sqs.PurgeQueue(l.t.Context(), &sqs.PurgeQueueInput{QueueUrl: l.url})
	testcheck.Must(l.t, err)
	for _, p := range l.producers {
		p.acknowledged = nil
	}
	testcheck.Sleep(time.Minute) // SQS allows one purge a minute.
}

// restoreAfter takes a backup, runs a step, and then returns the server and the ledgers to the time of the backup.
func (l *life) restoreAfter(step func()) {
	var rollbacks []func()
	l.withoutReaders(func() {
		disk := l.backUp()
		received := l.worker.ledger.clone()
		rollbacks = append(rollbacks, func() {
			l.restartOn(disk)
			l.worker.ledger = received
		})
		for _, c := range l.consumers {
			saved := c.ledger.clone()
			rollbacks = append(rollbacks, func() { c.ledger = saved })
		}
		for _, p := range l.producers {
			saved := slices.Clone(p.acknowledged)
			rollbacks = append(rollbacks, func() { p.acknowledged = saved })
		}
	})

	step()

	l.closeWriters() // A keyed writer would keep the key ranges of a split that the restore undoes.
	l.withoutReaders(func() {
		for _, rollback := range rollbacks {
			rollback()
		}
	})
}

// withoutReaders stops the worker and the consumers during a step, so that their ledgers do not change.
func (l *life) withoutReaders(step func()) {
	l.worker.stop()
	defer l.worker.start()
	for _, c := range l.consumers {
		resume := c.stop()
		defer resume()
	}
	step()
}
