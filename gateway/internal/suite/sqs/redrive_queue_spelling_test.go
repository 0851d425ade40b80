package sqs_test

import (
	"net/http"
	"testing"
	"testing/synctest"

	"sqsgate/gateway/admin"
	"sqsgate/internal/testing/teststack"
)

// withDefaultConsumer ends the long spelling of a queue's name.
const withDefaultConsumer = "@ydb-sqs-consumer"

func TestDestinationsInTheLongSpelling(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := teststack.NewFleet(t, teststack.FleetOptions{Tasks: true}, "a").All[0]
		u := s.CreateQueue("q", nil)
		s.CreateQueue("other", nil)
		s.WriteRecords("/local/q", 0, "writer", teststack.NumberedRecords(0, 1, 0)...)
		s.WantEdit("q", "redrive?all=true&to=other"+withDefaultConsumer, admin.EditResult{Matched: 1, Changed: 1})
		s.WantFound("other", "", "m0")

		s.WriteRecords("/local/q", 0, "purged", teststack.NumberedRecords(1, 2, 0)...)
		s.Call("PurgeQueue", object{"QueueUrl": u})
		var r admin.Replay
		s.AdminCall(http.MethodPost, "q"+withDefaultConsumer+"/replays?all=true&to=other"+withDefaultConsumer, &r)
		if r = s.AwaitReplay("q" + withDefaultConsumer); r.To != "other" || r.Sent != 1 {
			t.Errorf("the replay is %+v", r)
		}
		s.WantFound("other", "", "m0", "m1")
	})
}

func TestRedrivePolicyInTheLongSpelling(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	arn := func(name string) string { return "arn:aws:sqs:us-east-1:000000000000:" + name + withDefaultConsumer }
	dead := s.CreateQueue("dead", object{"RedriveAllowPolicy": `{"redrivePermission":"byQueue","sourceQueueArns":["` + arn("a") + `","` + arn("b") + `"]}`})
	policy := object{"RedrivePolicy": `{"maxReceiveCount":1,"deadLetterTargetArn":"` + arn("dead") + `"}`}
	s.CreateQueue("a", policy)
	s.CreateQueue("b"+withDefaultConsumer, policy)

	sources, _ := s.Call("ListDeadLetterSourceQueues", object{"QueueUrl": dead})["queueUrls"].([]any)
	if len(sources) != 2 {
		t.Errorf("the source queues are %v, want two", sources)
	}
}
