//go:build e2e

package e2e

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
)

// TestLoad runs every scenario of sqsload briefly. sqsload itself fails if a message is
// lost, duplicated or out of order. The test also verifies that messages were sent and checked.
func TestLoad(t *testing.T) {
	load := buildTool(t, "sqsload")
	events := filepath.Join(t.TempDir(), "events.jsonl")
	testcheck.Must(t, os.WriteFile(events, []byte(`{"items":[`+strings.Repeat(`{"city":"Zürich"},`, 50)+"{}]}\r\n{}"), 0o600))

	messages := filepath.Join(t.TempDir(), "messages.jsonl")
	const message = `{"body":{"text":"paid"},"trace_header":"Root=1","deduplication_id":"d",` +
		`"attributes":[{"name":"city","value":"Zürich"},{"name":"raw","type":"Binary.png","value":"AP8="}]}`
	testcheck.Must(t, os.WriteFile(messages, []byte(message+"\n"+`{"body":{"text":"plain"}}`), 0o600))

	scenarios := map[string][]string{
		"attributes":       {"--scenario=mixed", "--fifo", "--groups=20", "--message-file=" + messages, "--topic-share=50%", "--topic-codecs=zstd"},
		"topic share":      {"--scenario=cycle-batch", "--fifo", "--groups=20", "--body-file=" + events, "--topic-share=50%", "--topic-codecs=zstd,gzip"},
		"send":             {"--scenario=send"},
		"send-batch":       {"--scenario=send-batch"},
		"cycle":            {"--scenario=cycle"},
		"cycle-batch":      {"--scenario=cycle-batch", "--partitions=3"},
		"paced":            {"--scenario=cycle", "--rate=50"},
		"drain":            {"--scenario=drain", "--messages=2000"},
		"backlog":          {"--scenario=backlog", "--messages=1000"},
		"failing":          {"--scenario=cycle-batch", "--fail=0.05", "--visibility=1s"},
		"dead letters":     {"--scenario=cycle-batch", "--fail=0.2", "--visibility=1s", "--max-receives=1"},
		"fifo skewed":      {"--scenario=cycle-batch", "--fifo", "--groups=20", "--skew=1.5"},
		"fifo cycle":       {"--scenario=cycle", "--fifo", "--groups=5"},
		"fifo cycle-batch": {"--scenario=cycle-batch", "--fifo", "--groups=20"},
		"sizes, queues":    {"--scenario=cycle-batch", "--body=100B..64KiB", "--queues=3"},
		"working":          {"--scenario=cycle-batch", "--work=1200ms", "--visibility=1s", "--wait=2s"},
		"hotkey":           {"--scenario=hotkey", "--groups=20"},
		"mixed":            {"--scenario=mixed", "--topic-codecs=raw,gzip,zstd", "--topic-writers=3", "--topic-readers=3", "--topic-consumers=2"},
		"fifo mixed":       {"--scenario=mixed", "--fifo", "--groups=20", "--topic-codecs=gzip,raw"},
		"fifo drain":       {"--scenario=drain", "--messages=500", "--fifo", "--groups=20"},
	}
	eachDeployment(t, func(t *testing.T, d *Deployment) {
		for name, flags := range scenarios {
			runLoad(t, d, load, name, flags)
		}
		shareLoad(t, d, load)
		compareLoads(t, d, load)
	})
}

// Ctrl-C also ends a program such as tee, which reads the output.
func TestInterruptedLoadSurvivesAClosedPipe(t *testing.T) {
	load := buildTool(t, "sqsload")
	eachDeployment(t, func(t *testing.T, d *Deployment) {
		report := filepath.Join(t.TempDir(), "report.json")
		cmd := exec.CommandContext(t.Context(), load, "run", "--endpoint="+d.Endpoints(), "--report="+report,
			"--scenario=send", "--rate=10", "--connections=1", "--warmup=0s", "--duration=1m", "--plain")
		results := succeed(cmd.StdoutPipe())(t)
		progress := bufio.NewScanner(succeed(cmd.StderrPipe())(t))
		testcheck.Must(t, cmd.Start())

		isUnderLoad := regexp.MustCompile(`^ *\d+s `)
		for progress.Scan() {
			if isUnderLoad.Match(progress.Bytes()) {
				break
			}
		}
		testcheck.Must(t, results.Close())
		testcheck.Must(t, cmd.Process.Signal(os.Interrupt))

		err := cmd.Wait()
		if cmd.ProcessState.ExitCode() != 1 {
			t.Errorf("got %v, want exit status 1", err)
		}
		succeed(os.Stat(report))(t)
	})
}

// shareLoad runs one load from two processes on one queue and merges their reports.
func shareLoad(t *testing.T, d *Deployment, load string) {
	t.Helper()
	dir := t.TempDir()
	var all sync.WaitGroup
	files := []string{filepath.Join(dir, "1.json"), filepath.Join(dir, "2.json")}
	seed := fmt.Sprint("--seed=", time.Now().UnixNano())
	for i, file := range files {
		all.Go(func() {
			out, err := exec.CommandContext(t.Context(), load, "run", "--endpoint="+d.Endpoints(), "--quiet", "--report="+file, "--connections=4",
				"--warmup=0s", "--duration=2s", "--scenario=cycle-batch", "--fifo", "--visibility=1s", seed, fmt.Sprintf("--instance=%d/2", i+1)).CombinedOutput()
			if err != nil {
				t.Errorf("instance %d: %v\n%s", i+1, err, out)
			}
		})
	}
	all.Wait()
	out, err := exec.CommandContext(t.Context(), load, "merge", "--html="+filepath.Join(dir, "page.html"), files[0], files[1]).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "check: nothing lost") {
		t.Errorf("merging the reports: %v\n%s", err, out)
	}
}

// compareLoads runs the commands that put several loads on an endpoint.
func compareLoads(t *testing.T, d *Deployment, load string) {
	t.Helper()
	at := strings.Split(d.Endpoints(), ",")[0]
	for want, args := range map[string][]string{
		"sustained: ": {"ramp", "--endpoint=" + at, "--partitions=1,2", "--from=20", "--steps=2", "--p99=10s", "--errors=0.5"},
		"partitions":  {"scale", "--endpoint=" + at, "--partitions=1,2", "--scenario=cycle-batch"},
		"b / a":       {"compare", "--endpoint=a=" + at, "--endpoint=b=" + at, "--rounds=1"},
	} {
		args = append(args, "--connections=8", "--warmup=100ms", "--duration=1s", "--plain")
		out, err := exec.CommandContext(t.Context(), load, args...).CombinedOutput()
		if err != nil || !strings.Contains(string(out), want) {
			t.Errorf("%s: no %q, %v\n%s", args[0], want, err, out)
		}

		progress := regexp.MustCompile(`(?m)^2 partitions: +\d+s `)
		if args[0] != "compare" && !progress.Match(out) {
			t.Errorf("%s: no progress line names the partition count\n%s", args[0], out)
		}
	}
}

// TestSoak holds a load while sqsload kills and restarts its own server.
func TestSoak(t *testing.T) {
	server := os.Getenv("SQSGATE_BIN")
	if server == "" {
		t.Skip("SQSGATE_BIN names no binary to start")
	}
	load := buildTool(t, "sqsload")
	for _, queue := range []string{"--fifo=false", "--fifo"} {
		out, err := tiedCommand(t.Context(), load, "soak", "--server="+server, "--data-root="+t.TempDir(),
			"--duration=8s", "--kill-every=3s", "--connections=16", "--visibility=2s", queue, "--plain").CombinedOutput()
		if err != nil || !strings.Contains(string(out), "check: nothing lost") || !strings.Contains(string(out), "kill 2") {
			t.Errorf("%s: %v\n%s", queue, err, out)
		}
	}
}

// TestScaling checks that a partition splits under a load that exceeds its write quota.
func TestScaling(t *testing.T) {
	t.Parallel()
	server := os.Getenv("SQSGATE_BIN")
	if server == "" {
		t.Skip("SQSGATE_BIN names no binary to start")
	}
	page := filepath.Join(t.TempDir(), "scaling.html")
	out, err := tiedCommand(t.Context(), buildTool(t, "sqsload"), "scaling", "--server="+server, "--data-root="+t.TempDir(), "--html="+page,
		"--partitions-max=2", "--hold=2s", "--limit=2m", "--connections=16", "--plain").CombinedOutput()
	if err != nil || !strings.Contains(string(out), "check: nothing lost") {
		t.Errorf("%v\n%s", err, out)
	}
	if info, err := os.Stat(page); err != nil || info.Size() < 10_000 {
		t.Errorf("no page with charts: %v", err)
	}
}

func runLoad(t *testing.T, d *Deployment, load, name string, flags []string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "report.json")
	flags = append([]string{
		"run", "--endpoint=" + d.Endpoints(), "--topic=" + d.TopicDSN(), "--quiet", "--report=" + file,
		"--connections=8", "--warmup=100ms", "--duration=1s",
	}, flags...)
	out, err := exec.CommandContext(t.Context(), load, flags...).CombinedOutput()
	if err != nil {
		t.Errorf("%s: %v\n%s", name, err, out)
		return
	}
	var report struct {
		Ledger struct {
			Sent, Received, Deleted, Lost int64
			DeadLettered                  int64 `json:"dead_lettered"`
		}
		Series struct {
			Points []struct {
				Calls map[string]struct{ Messages int64 }
			}
			Partitions []struct{ ID int64 }
		}
	}
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(data, &report); err != nil {
		t.Fatal(err)
	}
	l := report.Ledger
	var sent int64
	for _, p := range report.Series.Points {
		sent += p.Calls["send"].Messages + p.Calls["topic write"].Messages
	}
	if sent != l.Sent || len(report.Series.Partitions) == 0 {
		t.Errorf("%s: %d sends over time, %d in the ledger; partitions %v", name, sent, l.Sent, report.Series.Partitions)
	}
	sends := name == "send" || name == "send-batch"
	if l.Sent < 10 || (!sends && (l.Received < l.Sent || l.Deleted+l.DeadLettered < l.Sent)) ||
		(l.DeadLettered > 0) != (name == "dead letters") {
		t.Errorf("%s: %+v\n%s", name, l, out)
	}
}
