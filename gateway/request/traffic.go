package request

import (
	"sqsgate/consumer"
	"sqsgate/gateway/api"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/traffic"
)

// Traffic holds what one request adds to its queue's traffic counters. It is added only if the client gets a
// successful response, so a batch that fails as a whole counts nothing even if some of its entries were stored.
// Operations forwarded by another gateway are not counted.
type Traffic struct {
	queue  *broker.Queue // nil if the request has no traffic
	counts traffic.Counts
}

// NoteSent counts a message that was sent successfully.
func (t *Traffic) NoteSent(q *broker.Queue, e *api.SendEntry) {
	t.queue = q
	t.counts.Sent++
	t.counts.SentBytes += int64(e.Size())
}

// NoteReceived records the result of a receive.
func (t *Traffic) NoteReceived(q *broker.Queue, received []consumer.Received) {
	t.queue = q
	t.counts.Received = int64(len(received))
	if len(received) == 0 {
		t.counts.EmptyReceives = 1
	}

	for i := range received {
		if received[i].ReceiveCount > 1 {
			t.counts.Redelivered++
		}
	}
}

// NoteDeleted records the deletes that have succeeded. errs has the result of each handle.
func (t *Traffic) NoteDeleted(q *broker.Queue, errs []error) {
	for _, err := range errs {
		if err == nil {
			t.queue = q
			t.counts.Deleted++
		}
	}
}

// Count adds the traffic of a successful request to the counters of its queue.
func (t *Traffic) Count(counters *traffic.Table) {
	if t.queue != nil {
		counters.Add(broker.TrafficKey(&t.queue.Queue), t.counts)
	}
}
