//go:build e2e

package e2e

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsgate/internal/testing/testcheck"
)

// The command shows the same messages at every gateway, and leaves them to be received.
func TestPeekAtEveryGateway(t *testing.T) {
	t.Parallel()
	f := newFleet(t)
	check := func(_ any, err error) {
		t.Helper()
		testcheck.Must(t, err)
	}
	client := f.at("a")
	q, err := client.CreateQueue(t.Context(), &sqs.CreateQueueInput{
		QueueName: aws.String("q.fifo"), Attributes: map[string]string{"FifoQueue": "true", "ContentBasedDeduplication": "true", "VisibilityTimeout": "600"},
	})
	check(q, err)
	send := func(group, body string) {
		check(client.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: q.QueueUrl, MessageGroupId: &group, MessageBody: &body}))
	}
	receive := &sqs.ReceiveMessageInput{QueueUrl: q.QueueUrl, WaitTimeSeconds: 10, MessageSystemAttributeNames: []types.MessageSystemAttributeName{"All"}}
	send("stuck", "first")
	check(client.ReceiveMessage(t.Context(), receive))
	send("stuck", "second")
	send("free", "third\u009b")
	for _, name := range f.names() {
		for flag, want := range map[string][]string{
			"--state=visible": {"| second\n", `| third\u009b`},
			"--blocked":       {"Group stuck is blocked (in_flight); later messages: 1", "| first\n"},
		} {
			out, err := exec.CommandContext(t.Context(), binary, "peek", "q.fifo", flag, "--admin", "http://"+f.proc(name).addr.Admin).CombinedOutput()
			if err != nil || !strings.Contains(string(out), want[0]) || !strings.Contains(string(out), want[1]) {
				t.Errorf("peek %s at %s: %v\n%s\nwant %q", flag, name, err, out, want)
			}
		}
	}
	got, err := client.ReceiveMessage(t.Context(), receive)
	check(got, err)
	if len(got.Messages) != 1 || *got.Messages[0].Body != "third\u009b" || receiveCount(t, got.Messages[0]) != 1 {
		t.Errorf("received %+v, want the third message for the first time", got.Messages)
	}
}
