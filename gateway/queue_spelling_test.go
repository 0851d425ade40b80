package gateway_test

import (
	"net/http"
	"testing"
	"testing/synctest"

	"sqsgate/gateway/admin"
)

// withDefaultConsumer ends the long spelling of a queue's name.
const withDefaultConsumer = "@ydb-sqs-consumer"

func TestDestinationsInTheLongSpelling(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newTaskFleet(t, "a").all[0]
		u := s.create("q", nil)
		s.create("other", nil)
		s.write("/local/q", 0, "writer", numbered(0, 1, 0)...)
		s.wantEdit("q", "redrive?all=true&to=other"+withDefaultConsumer, admin.EditResult{Matched: 1, Changed: 1})
		s.wantFound("other", "", "m0")

		s.write("/local/q", 0, "purged", numbered(1, 2, 0)...)
		s.call("PurgeQueue", object{"QueueUrl": u})
		var r admin.Replay
		s.adminChange(http.MethodPost, "q"+withDefaultConsumer+"/replays?all=true&to=other"+withDefaultConsumer, &r)
		if r = s.awaitReplay("q" + withDefaultConsumer); r.To != "other" || r.Sent != 1 {
			t.Errorf("the replay is %+v", r)
		}
		s.wantFound("other", "", "m0", "m1")
	})
}

func TestRedrivePolicyInTheLongSpelling(t *testing.T) {
	t.Parallel()
	s := newStack(t, nil)
	arn := func(name string) string { return "arn:aws:sqs:us-east-1:000000000000:" + name + withDefaultConsumer }
	dead := s.create("dead", object{"RedriveAllowPolicy": `{"redrivePermission":"byQueue","sourceQueueArns":["` + arn("a") + `","` + arn("b") + `"]}`})
	policy := object{"RedrivePolicy": `{"maxReceiveCount":1,"deadLetterTargetArn":"` + arn("dead") + `"}`}
	s.create("a", policy)
	s.create("b"+withDefaultConsumer, policy)

	sources, _ := s.call("ListDeadLetterSourceQueues", object{"QueueUrl": dead})["queueUrls"].([]any)
	if len(sources) != 2 {
		t.Errorf("the source queues are %v, want two", sources)
	}
}
