//go:build e2e

package e2e

import (
	"os"
	"strings"
	"testing"
)

// The end-to-end stages of the cluster test must pass on a correct cluster, however much it restricts its topics.
func TestClusterTestUnderTheStrictProfile(t *testing.T) {
	if cluster() != "" {
		t.Skip("the test needs a topic server of its own")
	}
	t.Parallel()
	server := launch(t, "topicd", new(tail), "topicd", "--data-dir", t.TempDir(), "--topic-listen", "127.0.0.1:0", "--topicd-profile", "strict")
	t.Cleanup(server.kill)

	var stages []string
	for _, name := range stageNames(t) {
		// The topic server has no changefeed to name.
		if strings.HasPrefix(name, "Test") && name != "TestChangefeedDelivers" {
			stages = append(stages, name)
		}
	}

	cmd := tiedCommand(t.Context(), os.Args[0], "-test.v", "-test.parallel", "4", "-test.run", "^("+strings.Join(stages, "|")+")$")
	cmd.Env = append(os.Environ(), "SQSGATE_E2E_YDB=grpc://"+server.addr.Topic+"/local", "SQSGATE_BIN="+binary, "SQSGATE_E2E_GATEWAYS=1")
	out, err := cmd.CombinedOutput()
	if err != nil || len(stages) == 0 {
		t.Fatalf("the stages %v: %v\n%s", stages, err, out)
	}
	for _, name := range stages {
		if !strings.Contains(string(out), "\n--- PASS: "+name+" ") {
			t.Errorf("the stage %s was skipped", name)
		}
	}
}
