//go:build e2e

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"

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
	q.Send("lost")

	d.KillTopicd()
	testcheck.Must(t, os.RemoveAll(d.dataDir))
	testcheck.Must(t, os.CopyFS(d.dataDir, os.DirFS(snapshot)))
	d.StartTopicd()
	gateway := d.proc(&d.gateway)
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
