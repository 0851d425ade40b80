package ui

import (
	"net/http"
	"testing"
)

func TestWarningsOfDuplicatesAndAMissingDeadLetterQueue(t *testing.T) {
	t.Parallel()
	s := serveUpgraded(t, storage(t)...)
	s.create("dead.fifo", object{"FifoQueue": "true"})
	s.create("orders.fifo", object{
		"FifoQueue":                 "true",
		"ContentBasedDeduplication": "true",
		"RedrivePolicy":             `{"deadLetterTargetArn": "arn:aws:sqs:us-east-1:000000000000:dead.fifo", "maxReceiveCount": 3}`,
	})

	s.call("DeleteQueue", object{"QueueUrl": "dead.fifo"})
	for range 21 {
		s.call("SendMessage", object{"QueueUrl": "orders.fifo", "MessageBody": "paid", "MessageGroupId": "g"})
	}

	b := s.browse()
	b.open(http.StatusOK, "/ui/queues/orders.fifo")
	b.see("main", "20 of the 21 messages sent in the last 5 minutes were dropped as duplicates")
	b.see("main", "messages with the same body are duplicates")
	b.see("main", "the dead-letter queue dead.fifo does not exist")
	b.inspect("warnings")
}
