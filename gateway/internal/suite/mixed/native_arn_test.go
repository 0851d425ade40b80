package mixed_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"sqsgate/internal/testing/teststack"
)

// Release 0.6 ignores a redrive policy with the self-hosted spelling, so that one must not be stored.
func TestARNsOfASelfHostedYDB(t *testing.T) {
	t.Parallel()
	const (
		workARN = "yrn:ya:sqs:ru-central1::/v1/6//local/4/work/16/ydb-sqs-consumer"
		deadARN = "yrn:ya:sqs:ru-central1::/v1/6//local/4/dead/16/ydb-sqs-consumer"
		stored  = "yrn:yc:ymq:ru-central1::/v1/6//local/4/dead/16/ydb-sqs-consumer"
	)
	s := teststack.Serve(t, teststack.Options{})

	dead := s.CreateQueue("dead", object{"RedriveAllowPolicy": `{"redrivePermission":"byQueue","sourceQueueArns":["` + workARN + `"]}`})
	redrive := object{"RedrivePolicy": `{"deadLetterTargetArn":"` + deadARN + `","maxReceiveCount":1}`}
	s.CreateQueue("work", redrive)
	work := s.CreateQueue("work", redrive) // a repeated request matches what is stored

	got := teststack.Nested(s.Call("GetQueueAttributes", object{"QueueUrl": workARN, "AttributeNames": []string{"RedrivePolicy"}}), "Attributes")
	if want := `{"deadLetterTargetArn":"` + stored + `","maxReceiveCount":1}`; got["RedrivePolicy"] != want {
		t.Errorf("the policy is %v, want %s", got["RedrivePolicy"], want)
	}
	if diff := cmp.Diff([]any{work}, s.Call("ListDeadLetterSourceQueues", object{"QueueUrl": dead})["queueUrls"]); diff != "" {
		t.Errorf("sources (-want +got):\n%s", diff)
	}

	s.Call("StartMessageMoveTask", object{"SourceArn": deadARN, "DestinationArn": workARN})
}
