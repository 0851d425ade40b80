//go:build e2e

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sqsgate/internal/certs/testca"
	"sqsgate/internal/testing/testcheck"
)

// The stages of the cluster test log in and trust a CA with the gateway's variables, and clean up with them.
func TestClusterTestWithALoginAndTLS(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := func(name string) string { return filepath.Join(dir, name) }
	ca := testca.New()
	testcheck.Must(t, ca.Issue("topicd").Write(file("crt"), file("key")))
	testcheck.Must(t, os.WriteFile(file("ca"), ca.PEM, 0o600))
	testcheck.Must(t, os.WriteFile(file("password"), []byte("hush\n"), 0o600))
	server := launch(t, "topicd", new(tail), "topicd", "--data-dir", file("data"), "--topic-listen", "127.0.0.1:0", "--topicd-profile", "26.1",
		"--topicd-user", "root", "--topicd-password", "hush", "--tls-cert", file("crt"), "--tls-key", file("key"))
	t.Cleanup(server.kill)
	dsn := "grpcs://" + server.addr.Topic + "/local"
	env := append(os.Environ(), "SQSGATE_E2E_YDB="+dsn, "SQSGATE_BIN="+binary, "SQSGATE_E2E_GATEWAYS=1", "SQSGATE_E2E_ROOT=test-", "SQSGATE_E2E_SWEEP=test-",
		"SQSGATE_YDB_USER=root", "SQSGATE_YDB_PASSWORD_FILE="+file("password"), "SQSGATE_YDB_CA_FILE="+file("ca"))
	stage := func(name string, more ...string) (string, error) {
		cmd := tiedCommand(t.Context(), os.Args[0], "-test.v", "-test.run", "^"+name+"$")
		cmd.Env = slices.Concat(env, more)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	pass := func(name string) string {
		t.Helper()
		out, err := stage(name)
		if err != nil || !strings.Contains(out, "--- PASS: "+name) {
			t.Fatalf("%s: %v\n%s", name, err, out)
		}
		return out
	}

	pass("TestTags")
	check := exec.CommandContext(t.Context(), binary, "check", "--ydb", dsn, "--state-root", "test-checked")
	check.Env = env
	if out, err := check.CombinedOutput(); err != nil {
		t.Fatalf("check: %v\n%s", err, out)
	}

	// The check removes its state root, but a gateway leaves its own.
	launch(t, "gateway", new(tail), "serve", "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0",
		"--ydb", dsn, "--state-root", "test-left",
		"--ydb-user", "root", "--ydb-password-file", file("password"), "--ydb-ca-file", file("ca")).kill()
	if out := pass("TestSweep"); strings.Count(out, ": test-") != 1 || !strings.Contains(out, ": test-left") {
		t.Errorf("the cleanup should find only the state root of the gateway:\n%s", out)
	}
	if out := pass("TestSweep"); strings.Contains(out, ": test-") {
		t.Errorf("the first cleanup has left something:\n%s", out)
	}

	testcheck.Must(t, os.WriteFile(file("wrong"), []byte("wrong"), 0o600))
	if out, err := stage("TestSweep", "SQSGATE_YDB_PASSWORD_FILE="+file("wrong")); err == nil || !strings.Contains(out, "password") {
		t.Errorf("with a wrong password: %v\n%s", err, out)
	}
}
