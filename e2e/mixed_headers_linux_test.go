//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"

	"sqsgate/internal/testing/testcheck"
)

// fifteenHeaders are those of CloudEvents, of B3 tracing and of Spring.
func fifteenHeaders() map[string]string {
	return map[string]string{
		"ce_specversion": "1.0", "ce_id": "17", "ce_source": "/shop", "ce_type": "shop.paid", "ce_time": "2026-01-02T03:04:05Z",
		"ce_subject": "order-17", "ce_dataschema": "urn:shop:paid", "content-type": "application/json",
		"X-B3-TraceId": "80f198ee56343ba8", "X-B3-SpanId": "e457b5a2e4d86bd1", "X-B3-ParentSpanId": "05e3ac9a4f6e3b90",
		"X-B3-Sampled": "1", "X-B3-Flags": "1",
		"__TypeId__": "shop.Paid", "__ContentTypeId__": "shop.Item",
	}
}

// headerReceiver receives one message from the named queue, and returns the values of its attributes.
type headerReceiver func(t *testing.T, d *Deployment, name string, q *Queue) map[string]string

func TestEveryHeaderReachesTheSDKs(t *testing.T) {
	t.Parallel()
	t.Run("Go", func(t *testing.T) { followHeaders(t, receiveHeadersInGo) })

	t.Run("boto3", func(t *testing.T) {
		boto3 := realClients[slices.IndexFunc(realClients, func(c realClient) bool { return c.name == "boto3" })]
		boto3.skipUnlessInstalled(t)
		followHeaders(t, headerProgram("testdata/clients/boto3", debianPython, "headers.py"))
	})

	t.Run("JavaScript", func(t *testing.T) {
		if _, err := os.Stat("npm/node_modules"); err != nil {
			t.Skip("the JavaScript SDK is not installed; make npm-suite installs it, and then runs this test")
		}
		followHeaders(t, headerProgram("npm", "node", "headers.mjs"))
	})
}

// followHeaders receives an event from its queue, through a filtered raw subscription, as a dead letter, and after a redrive.
func followHeaders(t *testing.T, receive headerReceiver) {
	t.Parallel()
	d := startDeployment(t, &Deployment{})
	a := d.Actions(t, jsonProtocol)
	queues := map[string]*Queue{"paid": a.Create(t, "paid"), "dead": a.Create(t, "dead", attributes{"VisibilityTimeout": "0"})}
	deadARN := queues["dead"].Attributes()["QueueArn"]
	queues["events"] = a.Create(t, "events", attributes{
		"VisibilityTimeout": "0", "RedrivePolicy": fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":1}`, deadARN),
	})
	createSNSTopic(t, d.SNS(t), "feed", attributes{"YdbTopic": "events"}).subscribe(queues["paid"], attributes{
		"RawMessageDelivery": "true", "FilterPolicy": `{"ce_type":["shop.paid"],"__TypeId__":["shop.Paid"]}`,
	})

	metadata := make(map[string][]byte)
	for name, value := range fifteenHeaders() {
		metadata[name] = []byte(value)
	}
	event := coding{codec: topictypes.CodecRaw, bodies: []storedBody{{stored: []byte(`{"order":17}`)}}}
	writeStored(t, d.YDB(t), "events", "shop", event, func(int) map[string][]byte { return metadata })

	wantHeaders := func(what, queue string) {
		t.Helper()
		wantEqual(t, "the attributes of "+what, receive(t, d, queue, queues[queue]), fifteenHeaders())
	}
	wantHeaders("the event", "events")
	wantHeaders("the delivery", "paid")

	queues["events"].WantNone(1) // This receive moves the event.
	wantHeaders("the dead letter", "dead")

	_, err := a.StartMessageMoveTask(t.Context(), &sqs.StartMessageMoveTaskInput{SourceArn: &deadARN})
	testcheck.Must(t, err)
	wantHeaders("the redriven event", "events")
}

func receiveHeadersInGo(_ *testing.T, _ *Deployment, _ string, q *Queue) map[string]string {
	m := q.ReceiveOne(func(in *sqs.ReceiveMessageInput) { in.MessageAttributeNames = []string{"All"} })
	values := make(map[string]string)
	for name, a := range m.MessageAttributes {
		values[name] = aws.ToString(a.StringValue)
	}
	return values
}

// headerProgram returns a receiver that runs a script in a directory. The script prints the values as JSON.
func headerProgram(dir, interpreter, script string) headerReceiver {
	return func(t *testing.T, d *Deployment, name string, _ *Queue) (values map[string]string) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), clientTimeout)
		defer cancel()

		var stderr strings.Builder
		cmd := realClient{}.command(ctx, t.TempDir(), []string{interpreter, script, name})
		cmd.Dir = dir
		cmd.Env = append(cmd.Env, "SQS_ADDRESS="+d.addresses().SQS)
		cmd.Stderr = &stderr
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%s %s: %v\n%s", script, name, err, &stderr)
		}
		testcheck.Must(t, json.Unmarshal(out, &values))
		return values
	}
}
