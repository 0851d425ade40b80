//go:build e2e

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// imitation stands in for go, sqsgate, sqsload and the test binaries. FAULTS holds shell code that runs first.
const imitation = `#!/usr/bin/env bash
ulimit -c 0
eval "$FAULTS"
last=${*: -1}
case "$*" in
"test -c"*) cp "$0" "${*: -2:1}" ;;
serve*) echo '{"sqs":"a","admin":"b"}' >"$last"; exec sleep 60 ;;
-test.v*) echo "--- PASS: ${last//[$^]/} (0.00s)" ;;
esac
`

// runClusterScript runs cluster.sh with imitated programs, and returns its report and exit status.
func runClusterScript(t *testing.T, faults string, env ...string) (report string, status int) {
	t.Helper()
	skipUnlessLinux(t, "cluster.sh uses GNU coreutils")

	dir := t.TempDir()
	program := filepath.Join(dir, "go")
	// A file that this process writes may still be open in a concurrently forked child, and then cannot be executed.
	install := exec.Command("sh", "-c", `cat >"$0" && chmod +x "$0"`, program)
	install.Stdin = strings.NewReader(imitation)
	if err := install.Run(); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, "report.txt")
	script := exec.CommandContext(t.Context(), "./cluster.sh")
	script.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"), "BIN="+program, "LOAD="+program,
		"YDB=unused", "DURATION=1s", "REPORT="+file, "FAULTS="+faults)
	script.Env = append(script.Env, env...)
	out, runErr := script.CombinedOutput()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatalf("%v; the script ended with %v:\n%s", err, runErr, out)
	}
	return string(text), script.ProcessState.ExitCode()
}

// TestClusterScriptHidesNothing lets stages fail, crash, hang and be skipped. The later stages must still run, and the
// report must confirm only what passed.
func TestClusterScriptHidesNothing(t *testing.T) {
	t.Parallel()
	const faults = `case "$*" in
check*) echo "cannot list the database"; exit 2 ;;
*'^TestQueues$') kill -ABRT $$ ;;
*'^TestMessages$') exec sleep 60 ;;
*acks_come_in_order) exit 1 ;;
*'^TestShardedCommits$') exit 0 ;;
*'^TestChangefeedDelivers$') echo '    changefeed_test.go:1: not tried: no recent change'; exit 0 ;;
*'^TestCluster$') cat <<END
=== RUN   TestCluster/scheme/describe_tells
    tests_scheme.go:1: wrong leaf name
=== RUN   TestCluster/size/writes_above_the_quota
    tests_size.go:1: not tried: no write quota
=== RUN   TestCluster/read/dropping_the_topic
    tests_read.go:1: saw: sessions end with BAD_REQUEST
        --- FAIL: TestCluster/scheme/describe_tells (0.00s)
        --- SKIP: TestCluster/size/writes_above_the_quota (0.00s)
        --- PASS: TestCluster/read/dropping_the_topic (0.00s)
END
exit 1 ;;
esac`
	report, status := runClusterScript(t, faults, "LIMIT=2")
	if status != 1 {
		t.Errorf("exit status %d, want 1", status)
	}
	for _, want := range []string{
		`Result: 5 of \d+ stages failed`,
		`stage check: exit status 2 .*\n +cannot list the database`,
		`describe_tells\n.*wrong leaf name`,
		`FAILED +TestQueues `,
		`FAILED +TestMessages +did not end within 2 s`,
		`FAILED +ready +did not end within 2 s`, // bash ignores SIGQUIT
		`passed +load-fifo`,
		`passed +cleanup`,
		`\n12 +NOT CONFIRMED`,
		`\n30 +not tried .*\n.*no write quota`,
		`\n35 +not tried .*\n.*did not run`,
		`\n49 +not tried`,
		`\n51 +confirmed`,
		`\nC3 +not tried .*\n.*no recent change`,
		`\nD4 +not tried`,
		`\nD5 +confirmed`, // the name of its test begins with that of a failed one
		`\nD8 +confirmed`,
		`\* sessions end with BAD_REQUEST`,
	} {
		if !regexp.MustCompile(want).MatchString(report) {
			t.Errorf("the report does not match %q", want)
		}
	}
	if t.Failed() {
		t.Log(report)
	}
}

func TestClusterScriptRequiresSmallMessagesToSplit(t *testing.T) {
	t.Parallel()
	const faults = `[[ $* =~ --report\ ([^ ]+) ]] && case "$*" in
*--fifo*'--body 100B'*) echo '{}' >"${BASH_REMATCH[1]}" ;;
*) echo '{"splits":[{}],"verdict":{"held":{}}}' >"${BASH_REMATCH[1]}" ;;
esac`
	report, status := runClusterScript(t, faults, "DURATION=90s")
	if status != 1 {
		t.Errorf("exit status %d, want 1", status)
	}

	for _, want := range []string{`FAILED +split-small-fifo +no partition split`, `\nD4 +confirmed`, `\nD9 +NOT CONFIRMED`} {
		if !regexp.MustCompile(want).MatchString(report) {
			t.Errorf("the report does not match %q:\n%s", want, report)
		}
	}
}

// A load that splits a partition but does not sustain its rate confirms nothing, and fails nothing.
func TestClusterScriptRequiresASustainedRate(t *testing.T) {
	t.Parallel()
	const faults = `[[ $* =~ --report\ ([^ ]+) ]] && case "$*" in
*--fifo*) echo '{"splits": [{}], "verdict": {"held": {}}}' >"${BASH_REMATCH[1]}" ;;
*) echo '{"splits": [{}], "verdict": {}}' >"${BASH_REMATCH[1]}"
	echo 'Target rate MISSED: 90 of 500 messages/s (9 of 50 operations/s)'
	echo 'error send: RequestThrottled: 530'
	echo 'error send: timeout: 2' ;;
esac`
	report, status := runClusterScript(t, faults, "DURATION=90s")
	if status != 0 {
		t.Errorf("exit status %d, want 0", status)
	}

	for _, want := range []string{
		`\nD4 +not tried .*\n.*90 of 500 messages/s; errors: send: RequestThrottled: 530, send: timeout: 2`,
		`\nD9 +confirmed`,
	} {
		if !regexp.MustCompile(want).MatchString(report) {
			t.Errorf("the report does not match %q:\n%s", want, report)
		}
	}
}
