//go:build e2e

package e2e

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

// The commands of the runbooks work in turn at every gateway.
func TestMessagesAndReplayAtEveryGateway(t *testing.T) {
	t.Parallel()
	f := newFleet(t)
	client := f.at("a")
	var url *string
	for _, name := range []string{"aside.fifo", "q.fifo"} {
		q, err := client.CreateQueue(t.Context(), &sqs.CreateQueueInput{
			QueueName: &name, Attributes: map[string]string{"FifoQueue": "true", "ContentBasedDeduplication": "true", "VisibilityTimeout": "600"},
		})
		if err != nil {
			t.Fatal(err)
		}
		url = q.QueueUrl
	}
	for _, body := range []string{"poison", "mistake", "good"} {
		if _, err := client.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: url, MessageGroupId: aws.String("g"), MessageBody: &body}); err != nil {
			t.Fatal(err)
		}
	}
	receive := func(maxMessages int32) (bodies []string) {
		got, err := client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: url, WaitTimeSeconds: 10, MaxNumberOfMessages: maxMessages})
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range got.Messages {
			bodies = append(bodies, *m.Body)
		}
		return bodies
	}
	receive(1)
	for i, step := range [][2]string{
		{"messages delete q.fifo --all", "Selected 3 messages, with 1 in flight.\nSkipping 1 of the 3 messages: in flight.\nThe whole selection can be replayed until"},
		{"messages delete q.fifo --all", "sqsgate: nothing was changed"},
		{"messages delete q.fifo --contains poison --yes", "Deleted 0 messages.\nSkipped 1 message: in flight."},
		{"messages release q.fifo --group g --state in_flight --yes", "Released 1 message."},
		{"messages redrive q.fifo --contains poison --to aside.fifo --yes", "Moved 1 message."},
		{"peek aside.fifo --newest", "| poison"},
		{"messages delete q.fifo --contains mistake --yes", "Deleted 1 message."},
		{"replay q.fifo --since 40m", "mistake\nSelected 1 message.\nsqsgate: nothing was changed"},
		{"replay q.fifo --since 40m --yes", "It sent 1 message to q.fifo."},
		{"replay q.fifo --cancel", "the replay is not running"},
	} {
		at := f.names()[i%len(f.names())]
		out, _ := exec.CommandContext(t.Context(), binary, append(strings.Fields(step[0]), "--admin", "http://"+f.proc(at).addr.Admin)...).CombinedOutput()
		if !strings.Contains(string(out), step[1]) {
			t.Fatalf("%s at %s printed\n%s\nwant %q", step[0], at, out, step[1])
		}
	}
	if got := strings.Join(receive(10), " "); got != "good mistake" {
		t.Errorf("received %q", got)
	}
}
