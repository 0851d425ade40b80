//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
)

// TestFormerConsumer checks that queues created on a cluster under the former default consumer name are
// neither lost nor recreated. A gateway with the new default exits and names both consumers, and the queues
// are unchanged.
func TestFormerConsumer(t *testing.T) {
	t.Parallel()
	const former = "--consumer=ydb-sqs-consumer"
	d := newDeployment(t, separate, former)
	q := d.Actions(t, jsonProtocol).Create(t, "old", attributes{"VisibilityTimeout": "77"})
	q.Send("kept")
	q.Send("in flight")
	held := q.ReceiveOne(visibleAfter(600))

	d.KillGateway()
	var log tail
	args := []string{"serve", "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0", "--ydb", d.TopicDSN()}
	if gateways() > 1 {
		args = append(args, "--peer-listen", "127.0.0.1:0", "--peer-secret", "a secret of gateways")
	}
	p, err := tryLaunch(t, "gateway with the new default", &log, append(args, d.roots()...)...)
	if err == nil {
		p.kill()
		t.Fatal("a gateway with another consumer has started")
	}
	if text := log.String(); !strings.Contains(err.Error(), "exit status 2") ||
		!strings.Contains(text, `--consumer "sqsgate"`) || !strings.Contains(text, `--consumer "ydb-sqs-consumer"`) {
		t.Errorf("%v, with the output\n%s", err, text)
	}

	d.StartGateway()
	q = q.With(t, d.Actions(t, jsonProtocol))
	if got := q.Attributes()["VisibilityTimeout"]; got != "77" {
		t.Errorf("visibility timeout %s, want 77", got)
	}
	left := q.ReceiveOne()
	if bodies := []string{aws.ToString(held.Body), aws.ToString(left.Body)}; bodies[0] == bodies[1] {
		t.Errorf("received %v: the lease did not last", bodies)
	}
	q.Delete(held, left)
	q.WantNone(0)
}
