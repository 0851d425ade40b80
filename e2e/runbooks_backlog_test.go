//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/google/go-cmp/cmp"

	"sqsgate/internal/testing/testcheck"
)

// returningWorker processes the messages of a queue, and makes the poison message visible again at once.
type returningWorker struct {
	queue     *Queue
	failures  int
	processed []string
}

// receive handles one batch. In a FIFO queue, it also returns the messages that follow the poison message.
func (w *returningWorker) receive() {
	blocked := false
	for _, m := range w.queue.Receive(10, 1) {
		switch {
		case *m.Body == "poison":
			w.failures++
			blocked = strings.HasSuffix(*w.queue.URL, ".fifo")
			w.queue.Hide(m, 0)
		case blocked && *m.Body == "later":
			w.queue.Hide(m, 0)
		default:
			w.queue.Delete(m)
			w.processed = append(w.processed, *m.Body)
		}
	}
}

func TestRunbookFindsAPoisonMessageInABacklog(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		suffix   string
		inFlight bool // the worker is stopped while it has the poison message
		move     int
	}{
		"FIFO":               {suffix: ".fifo", move: moveFIFO},
		"standard":           {move: moveStandard},
		"standard in flight": {move: moveStandard, inFlight: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := openRunbook(t, "A poison message", poisonBlocks)
			for i, block := range r.blocks { // The text tells the reader to adapt the names and the age.
				r.blocks[i] = strings.NewReplacer(".fifo", tt.suffix, "--until 5m", "--until 1ms").Replace(block)
			}

			q := r.createPartitionedOrders(tt.suffix)
			poisonID := sendToGroup(q, "customer-7", "poison")
			sendToGroup(q, "customer-7", "later")

			worker := &returningWorker{queue: q}
			testcheck.Eventually(t, time.Minute, "the message has failed ten times", func() bool {
				worker.receive()
				return worker.failures >= 10
			})
			if tt.inFlight {
				q.ReceiveOne()
			}

			want := []string{"later"}
			for i := range 120 {
				body := fmt.Sprint("backlog-", i)
				sendToGroup(q, body, body)
				want = append(want, body)
			}

			if tt.move == moveFIFO {
				r.run(listBlocked, "", "docs/runbooks.md#a-poison-message")
			}
			var first struct{ ID string }
			ranking := r.run(sortByReceives, "", `"receive_count":0`)
			if err := json.NewDecoder(strings.NewReader(ranking)).Decode(&first); err != nil || first.ID != poisonID {
				t.Fatalf("the list does not begin with the poison message %s (%v):\n%s", poisonID, err, ranking)
			}

			r.run(tt.move, first.ID, "Moved 1 message.")
			r.run(showDeadLetter, first.ID, "| poison")

			testcheck.Eventually(t, time.Minute, "the backlog is processed", func() bool {
				worker.receive()
				return isEmpty(q)
			})
			slices.Sort(want)
			slices.Sort(worker.processed)
			if diff := cmp.Diff(want, worker.processed); diff != "" {
				t.Errorf("processed messages (-want +got):\n%s", diff)
			}
		})
	}
}

// createPartitionedOrders creates the runbook's queue with four partitions, and its dead-letter queue.
func (r *runbook) createPartitionedOrders(suffix string) *Queue {
	r.t.Helper()
	a := attributes{"VisibilityTimeout": "600"}
	if suffix == ".fifo" {
		a["FifoQueue"] = "true"
		a["ContentBasedDeduplication"] = "true"
	}
	dead := r.create("orders-dlq"+suffix, a)

	a["YdbMinActivePartitions"] = "4"
	a["RedrivePolicy"] = fmt.Sprintf(`{"deadLetterTargetArn": %q, "maxReceiveCount": 1000}`, dead.Attributes()["QueueArn"])
	return r.create("orders"+suffix, a)
}

// sendToGroup sends a message without a deduplication ID, and returns its message ID.
func sendToGroup(q *Queue, group, body string) string {
	return *q.Send(body, func(in *sqs.SendMessageInput) { in.MessageGroupId = &group }).MessageId
}
