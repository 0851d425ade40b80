//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

// The configured limits reach the gateway, and its errors name them.
func TestLimits(t *testing.T) {
	d := newDeployment(t, embedded, "--limits-queues=2", "--limits-partitions-per-queue=10", "--limits-name-depth=2")
	client := d.SQS(t, NoRetries)
	create := func(name, partitions string) error {
		_, err := client.CreateQueue(t.Context(), &sqs.CreateQueueInput{
			QueueName: aws.String(name), Attributes: map[string]string{"YdbMinActivePartitions": partitions},
		})
		return err
	}
	rejected := func(err error, limit string) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), "OverLimit") || !strings.Contains(err.Error(), limit) {
			t.Errorf("got %v, want OverLimit that names %s", err, limit)
		}
	}
	rejected(create("q", "11"), "limits.partitions_per_queue is 10")
	rejected(create("a/b/c", "1"), "limits.name_depth is 2")
	for i := range 2 {
		if err := create(fmt.Sprintf("a/q%d", i), "10"); err != nil {
			t.Fatal(err)
		}
	}
	rejected(create("q", "1"), "limits.queues is 2")
}
