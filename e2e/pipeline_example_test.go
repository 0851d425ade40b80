//go:build e2e

package e2e

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
)

const pipelineCommand = "go -C examples run ./pipeline"

// runPipeline runs a block that begins with the pipeline example, against the terminal's server.
func (u *terminal) runPipeline(block string) {
	u.t.Helper()
	if !strings.HasPrefix(block, "CGO_ENABLED=0 "+pipelineCommand+"\n") {
		u.t.Fatalf("the block does not begin with the pipeline example:\n%s", block)
	}

	examples, err := filepath.Abs("../examples")
	testcheck.Must(u.t, err)
	own := "go -C " + shellQuote(examples) + " run ./pipeline -sqs http://" + manualAddress + " -ydb grpc://" + u.server.addr.Topic + "/local"
	u.run(strings.Replace(block, pipelineCommand, own, 1))
}

// TestPipelineExample runs examples/pipeline, and then receives and decodes its messages.
func TestPipelineExample(t *testing.T) {
	t.Parallel()
	aws := filepath.Join(t.TempDir(), "aws")
	buildStandIn(t, aws)
	user := newTerminal(t, aws)
	user.serve("sqsgate serve")

	user.runPipeline("CGO_ENABLED=0 " + pipelineCommand + `
# prints: Topic API read: "hello in plain text" of group "customer-17"
# prints: Topic API read: "hello in gzip" of group "customer-17"
# prints: Topic API read: "hello in zstd" of group "customer-17"
# prints: Topic API read: "hello from SQS" of group "customer-17"
`)
	user.run("aws --endpoint-url http://" + manualAddress + " sqs receive-message --queue-url events --max-number-of-messages 10 > response.json")
	got, err := os.ReadFile(filepath.Join(user.dir, "response.json"))
	testcheck.Must(t, err)

	want := []string{": hello from SQS", ": hello in plain text", "gzip: hello in gzip", "zstd: hello in zstd"}
	if diff := cmp.Diff(want, decodedBodies(t, string(got))); diff != "" {
		t.Errorf("the response (-want +got):\n%s", diff)
	}
}

// decodedBodies returns the encoding and the decoded body of each message in a ReceiveMessage response, sorted.
func decodedBodies(t *testing.T, response string) (bodies []string) {
	t.Helper()
	var parsed struct {
		Messages []struct {
			Body       string
			Attributes struct{ BodyEncoding string }
		}
	}
	testcheck.Must(t, json.Unmarshal([]byte(response), &parsed))
	for _, m := range parsed.Messages {
		data, err := codec.Decode(m.Body, m.Attributes.BodyEncoding)
		testcheck.Must(t, err)
		bodies = append(bodies, m.Attributes.BodyEncoding+": "+string(data))
	}
	slices.Sort(bodies)
	return bodies
}

// The example's writers and its SQS send have one group, so they must use one partition.
func TestPipelineExampleKeepsItsGroupTogether(t *testing.T) {
	t.Parallel()
	d := newDeployment(t, embedded)
	d.Actions(t, jsonProtocol).Create(t, "events", attributes{"YdbMinActivePartitions": "16"})

	example := exec.CommandContext(t.Context(), "go", "-C", "../examples", "run", "./pipeline", "-sqs", d.Endpoint(), "-ydb", d.TopicDSN())
	if out, err := example.CombinedOutput(); err != nil {
		t.Fatalf("running the example: %v\n%s", err, out)
	}

	var lengths []int64
	for _, p := range describePartitions(t.Context(), t, d.YDB(t), "events", "analytics") {
		if p.End > 0 {
			lengths = append(lengths, p.End)
		}
	}
	if !slices.Equal(lengths, []int64{4}) {
		t.Errorf("the partitions in use have %v messages, want one partition with 4", lengths)
	}

	topic, err := d.YDB(t).Topic().Describe(t.Context(), "events")
	testcheck.Must(t, err)
	for _, c := range topic.Consumers {
		if c.Important || c.AvailabilityPeriod == nil {
			t.Errorf("the consumer %s does not keep unread messages for a limited time: %+v", c.Name, c)
		}
	}
}
