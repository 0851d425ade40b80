package gateway_test

import (
	"testing"
	"time"

	"sqsgate/internal/testcheck"
)

// Every queue that has a name issues its own IDs, and every action reports the same one for a message.
func TestMessageIDsNeverRepeat(t *testing.T) {
	t.Parallel()
	seen := map[any]bool{}
	for range 2 { // a fresh data directory, at the same virtual time
		inBubble(t, parts{}, func(t *testing.T, s *stack) {
			dead := s.create("dead.fifo", object{"FifoQueue": "true"})
			for range 2 {
				u := s.create("q.fifo", object{
					"FifoQueue": "true", "VisibilityTimeout": "1",
					"RedrivePolicy": `{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:dead.fifo","maxReceiveCount":1}`,
				})
				send := object{"QueueUrl": u, "MessageBody": "x", "MessageGroupId": "g", "MessageDeduplicationId": "d"}
				id := s.call("SendMessage", send)["MessageId"]
				if seen[id] {
					t.Errorf("the ID %v is issued again", id)
				}
				seen[id] = true
				if again := s.call("SendMessage", send)["MessageId"]; again != id {
					t.Errorf("the duplicate has the ID %v, want %v", again, id)
				}
				receive := func(url string) object {
					got := s.messages(url, object{"WaitTimeSeconds": 5})
					if len(got) != 1 || got[0]["MessageId"] != id {
						t.Fatalf("received %v from %s, want the ID %v", got, url, id)
					}
					return got[0]
				}
				other := s.create("q.fifo@other", object{"FifoQueue": "true"})
				receive(other)
				receive(u)
				testcheck.Elapse(2 * time.Second)
				s.messages(u, nil)
				s.call("DeleteMessage", object{"QueueUrl": dead, "ReceiptHandle": receive(dead)["ReceiptHandle"]})
				s.call("DeleteQueue", object{"QueueUrl": other})
				s.call("DeleteQueue", object{"QueueUrl": u})
			}
		})
	}
}
