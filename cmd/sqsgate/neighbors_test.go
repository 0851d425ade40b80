package main

import (
	"strings"
	"testing"

	"sqsgate/internal/testing/testsize"
)

// The first gateway has no queue, so only the check at startup can detect the overlap.
func TestSecondStateRootOnAnEmbeddedServer(t *testing.T) {
	testsize.Long(t)
	first := startProcess(t, "--data-dir", t.TempDir(), "--state-root=first/state", "--queue-root=team", "--consumer=shared")
	cluster := "grpc://" + first.topic.Addr().String() + "/local"
	for _, root := range []string{"team", "team/sub", ""} {
		status, output := runOn(t, cluster, "serve", "--state-root=second", "--queue-root="+root, "--consumer=shared")
		if status != exitUsage || !strings.Contains(output, `already served from the state root "first/state"`) {
			t.Fatalf("with the queue root %q: exit status %d, want %d\n%s", root, status, exitUsage, output)
		}
	}
	// startProcess fails the test unless the gateway is admitted.
	startProcess(t, "--ydb", cluster, "--state-root=other-root", "--queue-root=teams", "--consumer=shared", "--peer-listen=127.0.0.1:0")
	startProcess(t, "--ydb", cluster, "--state-root=other-consumer", "--queue-root=team", "--consumer=own", "--peer-listen=127.0.0.1:0")
}
