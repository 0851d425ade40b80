package simulation_test

import (
	"context"
	"fmt"
	"slices"
	"time"

	"sqsgate/internal/testing/teststack"
)

const (
	// crowdMessages is the backlog of a group that is noisy on a standard queue, and blocked on a FIFO queue.
	crowdMessages = 80
	// crowdBackoff is the longest time for which a message of that group is put off, in seconds.
	crowdBackoff = 25
)

// takeOverCrowds replaces the owners of queues in which workers have backed off from a large group. Another group must be served
// at once, and the large one must arrive complete, and in order on the FIFO queue.
func (w *simulation) takeOverCrowds() bool {
	for _, name := range []string{"crowded", "crowded.fifo"} {
		q := w.createQueue(name, 1)
		owner, m := w.shardOwner(q, 0)
		want := w.sendCrowd(m, q)
		for range 4 {
			w.putOff(m, q)
		}
		if w.graceful {
			w.leave(owner)
		} else {
			w.kill(owner)
		}
		w.AwaitMembers()
		w.mustSend(m, q, letter{body: "healthy"})
		w.readCounts(m, q) // A count waits until the message is loaded, which a receive of a standard queue does not.
		first := w.drainBatch(m, q)
		if !slices.Contains(first, "healthy") {
			w.T.Errorf("%s has delivered %q ahead of another group%s", q.name, first, w.h.story())
		}
		got := slices.DeleteFunc(first, func(body string) bool { return body == "healthy" })
		for began := time.Now(); len(got) < len(want) && time.Since(began) < 2*crowdBackoff*time.Second; {
			got = append(got, w.drainBatch(m, q)...)
		}
		if !q.fifo {
			slices.Sort(got)
		}
		if !slices.Equal(got, want) {
			w.T.Errorf("%s has delivered %q, want %q%s", q.name, got, want, w.h.story())
		}
		w.deleteQueues(q)
		w.start(owner.Name)
	}
	return true
}

// sendCrowd sends the messages of the large group, and returns their bodies in ascending order.
func (w *simulation) sendCrowd(m *teststack.FleetMember, q simulated) (bodies []string) {
	for len(bodies) < crowdMessages {
		var entries []object
		for i := range 10 {
			body := fmt.Sprintf("crowd-%03d", len(bodies))
			bodies = append(bodies, body)
			entry := object{"Id": fmt.Sprint(i), "MessageBody": body, "MessageGroupId": "crowd"}
			if q.fifo {
				entry["MessageDeduplicationId"] = body
			}
			entries = append(entries, entry)
		}
		w.mustDo(w.sqsAt(m, "SendMessageBatch", object{"QueueUrl": q.url, "Entries": entries}), nil)
	}
	return bodies
}

// receiveBatch returns the messages of one long poll.
func (w *simulation) receiveBatch(m *teststack.FleetMember, q simulated, wait time.Duration) []object {
	var a ask
	response := w.callAt(context.Background(), m, &a, "ReceiveMessage", object{
		"QueueUrl": q.url, "MaxNumberOfMessages": 10, "WaitTimeSeconds": int(wait.Seconds()), "VisibilityTimeout": 600,
	})
	w.mustDo(a.verdict, nil)
	return teststack.MessagesOf(response)
}

// putOff receives a batch, and hides each of its messages for a random time.
func (w *simulation) putOff(m *teststack.FleetMember, q simulated) {
	for _, got := range w.receiveBatch(m, q, time.Second) {
		timeout := crowdBackoff - w.faults.IntN(5)
		w.mustDo(w.sqsAt(m, "ChangeMessageVisibility", object{"QueueUrl": q.url, "ReceiptHandle": got["ReceiptHandle"], "VisibilityTimeout": timeout}), nil)
	}
}

// drainBatch receives and deletes a batch, and returns its bodies.
func (w *simulation) drainBatch(m *teststack.FleetMember, q simulated) (bodies []string) {
	for _, got := range w.receiveBatch(m, q, simPromptly) {
		bodies = append(bodies, teststack.Text(got["Body"]))
		w.mustDo(w.sqsAt(m, "DeleteMessage", object{"QueueUrl": q.url, "ReceiptHandle": got["ReceiptHandle"]}), nil)
	}
	return bodies
}
