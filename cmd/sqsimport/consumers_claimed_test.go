package main

import (
	"net/http"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/internal/testing/testcheck"
)

// A redrive policy keeps the consumer in the plan, so only the move itself can spare it.
func TestLookedUpConsumerThatARedrivePolicyNamesIsNotOpened(t *testing.T) {
	source, to := newServerBeside(t, "theirs"), newServer(t, "")
	source.sendBody("feed@theirs", "m1")
	source.create("jobs", values{"RedrivePolicy": `{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:feed@theirs","maxReceiveCount":5}`})

	from := source.filtered(func(action, request string) (int, string) {
		opens := action == "ReceiveMessage" || strings.Contains(request, `"All"`) || strings.Contains(request, "Approximate")
		if opens && strings.Contains(request, "theirs") {
			t.Errorf("%s opens the queue: %s", action, request)
		}
		if action == "ReceiveMessage" && strings.Contains(request, "jobs") {
			return http.StatusOK, "{}" // This saves the wait of a long poll.
		}
		return 0, ""
	})

	_, _, err := moveMessages(t.Context(), from, to)
	wantError(t, err, "no client has received from it")
	source.wantBodies("feed@theirs", "m1")
	to.wantBodies("feed@theirs", "")
}

// With a tag or an attribute, the consumer may be a queue that would get every moved message.
func TestLookedUpConsumerWithASettingSharesItsTopic(t *testing.T) {
	for name, claim := range map[string]func(to *server){
		"attribute": func(to *server) { to.set("feed@early", values{"VisibilityTimeout": "60"}) },
		"tag": func(to *server) {
			_, err := to.TagQueue(t.Context(), &sqs.TagQueueInput{QueueUrl: new("feed@early"), Tags: values{"team": "shop"}})
			testcheck.Must(t, err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			from, to := newServer(t, ""), newServerBeside(t, "early")
			from.create("feed", nil)
			from.sendBody("feed", "m1")
			claim(to)

			_, _, err := moveMessages(t.Context(), from, to)
			wantError(t, err, "2 queues share the topic feed at the target")
			from.wantBodies("feed", "m1")
		})
	}
}
