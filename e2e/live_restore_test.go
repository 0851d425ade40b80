//go:build e2e

package e2e

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/internal/testing/testcheck"
)

// A gateway survives a crash of its topic server, but exits if the server comes back with older data.
func TestGatewayExitsAfterARestore(t *testing.T) {
	t.Parallel()
	d := newDeployment(t, separate)
	q := d.Actions(t, jsonProtocol).Create(t, "restored")
	q.Send("kept")
	d.KillTopicd()
	snapshot := filepath.Join(t.TempDir(), "snapshot")
	testcheck.Must(t, os.CopyFS(snapshot, os.DirFS(d.dataDir)))
	d.StartTopicd()
	d.awaitReady(t)

	// A gateway notices only the loss of data that it has seen, so the message goes through the one that must exit.
	gateway := d.proc(&d.gateway)
	direct := sqs.New(d.SQS(t).Options(), func(o *sqs.Options) {
		o.HTTPClient = http.DefaultClient
		o.BaseEndpoint = aws.String("http://" + gateway.addr.SQS)
	})
	succeed(direct.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: q.URL, MessageBody: aws.String("lost")}))(t)

	d.KillTopicd()
	testcheck.Must(t, os.RemoveAll(d.dataDir))
	testcheck.Must(t, os.CopyFS(d.dataDir, os.DirFS(snapshot)))
	d.StartTopicd()
	select {
	case <-gateway.exited:
	case <-time.After(handOffTimeout):
		t.Fatal("the gateway still runs")
	}
	if status := gateway.cmd.ProcessState.ExitCode(); status != 1 || !strings.Contains(d.GatewayLog(), "was restored or emptied") {
		t.Fatalf("the gateway has exited with %d, want 1 and the cause in its log", status)
	}

	d.KillGateway()
	d.StartGateway()
	if got := aws.ToString(d.Actions(t, jsonProtocol).Create(t, "restored").ReceiveOne().Body); got != "kept" {
		t.Errorf("received %q, want the restored message", got)
	}
}
