package cluster_test

import (
	"fmt"
	"testing"

	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// On every cluster profile, queues can be created, changed and used, together with the
// catalog, journals and dead-letter queues.
func TestProfiles(t *testing.T) {
	t.Parallel()
	for _, profile := range topicd.Profiles() {
		for _, suffix := range []string{"", ".fifo"} {
			t.Run(fmt.Sprint(profile, suffix), func(t *testing.T) {
				t.Parallel()
				s := teststack.Serve(t, teststack.Options{Profile: profile})
				attributes := func(more object) object {
					if suffix != "" {
						more["FifoQueue"], more["ContentBasedDeduplication"] = "true", "true"
					}
					return more
				}
				long, longer := "1209600", "600000"
				if profile == topicd.ProfileStrict { // it retains messages of auto-partitioned topics for a day
					long, longer = "82800", "80000"
				}
				s.CreateQueue("dead"+suffix, attributes(object{"MessageRetentionPeriod": long}))
				q := s.CreateQueue("orders"+suffix, attributes(object{
					"VisibilityTimeout": "0",
					"RedrivePolicy":     fmt.Sprintf(`{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:dead%s","maxReceiveCount":1}`, suffix),
				}))
				s.Call("SetQueueAttributes", object{"QueueUrl": q, "Attributes": object{"MessageRetentionPeriod": longer}})
				for i := range 4 {
					message := object{"QueueUrl": q, "MessageBody": fmt.Sprint("m", i)}
					if suffix != "" {
						message["MessageGroupId"] = fmt.Sprint(i)
					}
					s.Call("SendMessage", message)
				}
				for got := 0; got < 4; {
					list := s.Receive(q, object{"MaxNumberOfMessages": 10, "WaitTimeSeconds": 10})
					if len(list) == 0 {
						t.Fatalf("received %d messages", got)
					}
					got += len(list)
				}
				dead := s.URL + "/000000000000/dead" + suffix
				for got, tries := 0, 0; got < 4; tries++ {
					_ = s.Receive(q, object{"MaxNumberOfMessages": 10, "WaitTimeSeconds": 0}) // moves them
					list := s.Receive(dead, object{"MaxNumberOfMessages": 10, "WaitTimeSeconds": 1})
					got += len(list)
					if tries > 10 {
						t.Fatalf("%d messages became dead letters", got)
					}
				}
				if err := s.Catalog.Ready(); err != nil {
					t.Error(err)
				}
			})
		}
	}
}
