package sqs_test

import (
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// Every queue that has a name issues its own IDs, and every action reports the same one for a message.
func TestMessageIDsNeverRepeat(t *testing.T) {
	t.Parallel()
	seen := map[any]bool{}
	for range 2 { // a fresh data directory, at the same virtual time
		teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
			dead := s.CreateQueue("dead.fifo", object{"FifoQueue": "true"})
			for range 2 {
				u := s.CreateQueue("q.fifo", object{
					"FifoQueue": "true", "VisibilityTimeout": "1",
					"RedrivePolicy": `{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:dead.fifo","maxReceiveCount":1}`,
				})
				send := object{"QueueUrl": u, "MessageBody": "x", "MessageGroupId": "g", "MessageDeduplicationId": "d"}
				id := s.Call("SendMessage", send)["MessageId"]
				if seen[id] {
					t.Errorf("the ID %v is issued again", id)
				}
				seen[id] = true
				if again := s.Call("SendMessage", send)["MessageId"]; again != id {
					t.Errorf("the duplicate has the ID %v, want %v", again, id)
				}
				receive := func(url string) object {
					got := s.Receive(url, object{"WaitTimeSeconds": 5})
					if len(got) != 1 || got[0]["MessageId"] != id {
						t.Fatalf("received %v from %s, want the ID %v", got, url, id)
					}
					return got[0]
				}
				other := s.CreateQueue("q.fifo@other", object{"FifoQueue": "true"})
				receive(other)
				receive(u)
				testcheck.Elapse(2 * time.Second)
				s.Receive(u, nil)
				s.Call("DeleteMessage", object{"QueueUrl": dead, "ReceiptHandle": receive(dead)["ReceiptHandle"]})
				s.Call("DeleteQueue", object{"QueueUrl": other})
				s.Call("DeleteQueue", object{"QueueUrl": u})
			}
		})
	}
}
