package main

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"sqsgate/config"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
)

// checkFile runs check on a configuration, and returns the exit status and the output.
func checkFile(t *testing.T, settings string, flags ...string) (int, string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "sqsgate.yaml")
	testcheck.Must(t, os.WriteFile(path, []byte(settings), 0o600))
	return command(t, append([]string{"check", "--config", path, "--listen=0", "--admin-listen=0", "--topic-listen=0"}, flags...)...)
}

func TestCheckEndsWithItsWarningsAndAVerdict(t *testing.T) {
	const unread = " Not checked: conflicts with the stored queues, queue root and consumer.\n"
	const strictRegion = "auth: {mode: none, strict_region: true}\n"
	const warning = "sqsgate: warning: --auth-strict-region has no effect with auth.mode none\n"
	for _, c := range []struct{ settings, flag, end string }{
		{"", "--in-memory", "\n# OK: the settings and this machine passed the check, with no warnings.\n"},
		{strictRegion, "--offline", warning + "# OK: the settings passed the check, with 1 warning." + unread},
		{strictRegion + "cors: {origins: '*'}", "--offline", warning + "# OK: the settings passed the check, with 2 warnings." + unread},
	} {
		if status, output := checkFile(t, c.settings, c.flag); status != exitOK || !strings.HasSuffix(output, c.end) {
			t.Errorf("%q: status %d, and the output does not end with %q:\n%s", c.settings, status, c.end, output)
		}
	}
}

func TestCheckShowsTheMemoryBudgetsInEffect(t *testing.T) {
	t.Parallel()
	const budgets = "#   available_memory: %s\n#   body_cache_bytes: %s\n#   limits.deduplication_bytes: %s\n"
	for flags, want := range map[string]string{
		"--available-memory=1GiB":                                   fmt.Sprintf(budgets, "1024MiB", "128MiB", "384MiB"),
		"--available-memory=1100MiB":                                fmt.Sprintf(budgets, "1100MiB", "128MiB", "422MiB"),
		"--available-memory=1100MiB --ydb=grpc://127.0.0.1:1/local": fmt.Sprintf(budgets, "1100MiB", "137MiB", "422MiB"),

		"--available-memory=1GiB --body-cache-bytes=64MiB --limits-deduplication-bytes=20MiB": fmt.Sprintf(budgets, "1024MiB", "64MiB", "20MiB"),
	} {
		status, got := command(t, strings.Fields("check --offline "+flags)...)
		if status != exitOK || !strings.Contains(got, want) {
			t.Errorf("check %s ended with status %d, and its output lacks %q:\n%s", flags, status, want, got)
		}
	}
}

func TestCheckRejectsMalformedTracingAttributes(t *testing.T) {
	t.Setenv("OTEL_RESOURCE_ATTRIBUTES", "no-value")
	status, output := checkFile(t, "otlp: {endpoint: 'http://127.0.0.1:4318'}", "--offline")
	if status != exitError || !strings.Contains(output, "OTEL_RESOURCE_ATTRIBUTES") {
		t.Errorf("status %d:\n%s", status, output)
	}
}

func redrivenQueue(name, target string) string {
	return fmt.Sprintf("{name: %s, attributes: {RedrivePolicy: {deadLetterTargetArn: %q, maxReceiveCount: 1}}}", name, target)
}

func TestCheckRejectsANameAsDeadLetterTarget(t *testing.T) {
	status, output := checkFile(t, "queues: [{name: dead}, "+redrivenQueue("jobs", "dead")+"]", "--offline")
	if status != exitUsage || !strings.Contains(output, "Invalid value for deadLetterTargetArn") || strings.Contains(output, "# OK") {
		t.Errorf("status %d:\n%s", status, output)
	}
}

// A loaded SNS topic has a dozen goroutines. The test counts those of the process, so it must not be parallel.
func TestCheckLoadsNoSubscribedTopic(t *testing.T) {
	const topics = 200
	cfg := trialConfig(resolveFlags(t, ""))
	cfg.Queues = config.Queues{{Name: "q"}}
	for i := range topics {
		cfg.SNSTopics = append(cfg.SNSTopics, declared.Topic{Name: fmt.Sprint("t", i), Subscriptions: []declared.Subscription{{Queue: "q"}}})
	}
	cfg.SNSTopics = append(cfg.SNSTopics, declared.Topic{Name: "last", Subscriptions: []declared.Subscription{{Queue: "undeclared"}}})

	before := runtime.NumGoroutine()
	err := tryDeclarations(t.Context(), cfg, nil, func(err error) error {
		if added := runtime.NumGoroutine() - before; added >= topics {
			t.Errorf("%d topics have added %d goroutines", topics, added)
		}
		return err
	})
	if err == nil || !strings.Contains(err.Error(), "undeclared") {
		t.Errorf("got %v, want the rejection of the last topic", err)
	}
}

// What an existing queue could make valid is an error only if the server starts empty, and otherwise a warning.
func TestCheckTriesTheDeclarations(t *testing.T) {
	testsize.Slow(t)
	const arn = "arn:aws:sqs:us-east-1:000000000000:"
	const closed = "{name: dead, attributes: {RedriveAllowPolicy: {redrivePermission: denyAll}}}"
	for _, c := range []struct {
		settings string
		rejected string // the error if the server starts empty
		warning  string // what replaces the error otherwise
	}{
		{"queues: [" + redrivenQueue("jobs", arn+"dead") + ", {name: dead}]", "", ""},
		{"queues: [" + redrivenQueue("jobs", "http://localhost:9324/000000000000/dead") + "]", "Invalid value for deadLetterTargetArn", ""},
		{"queues: [" + redrivenQueue("jobs", "arn:aws:sqs:us-east-1:111111111111:dead") + ", {name: dead}]", "has the account 111111111111", "on an empty database"},
		{"queues: [" + redrivenQueue("jobs", arn+"dead.fifo") + ", {name: dead.fifo}]", "same type of queue as the source. (from", ""},
		{"queues: [" + redrivenQueue("jobs", arn+"dead") + ", " + closed + "]", "RedriveAllowPolicy", "on an empty database"},
		{"queues: [" + redrivenQueue("jobs.fifo", arn+"dead.fifo") + "]", "does not exist", `"dead.fifo" is used by a declaration`},
		{"queues: [{name: clicks@look.fifo, attributes: {FifoQueue: true}}]", "", ""},
		{"queues: [" + redrivenQueue("clicks@look.fifo", arn+"dead.fifo") + ", {name: dead.fifo}]", "", ""},
		{"queues: [{name: clicks@look.fifo, attributes: {FifoQueue: false}}]", "", ""},
		{"topics: [{name: news, subscriptions: [{queue: jbos}]}]", "does not exist", `"jbos" is used by a declaration`},
		{"topics: [{name: news, attributes: {YdbTopic: clicks}}]", "does not exist", "on an empty database"},
		{"queues: [" + redrivenQueue("jobs", "dead") + "]\ntopics: [{name: news, attributes: {YdbTopic: clicks}}]", "Invalid value for deadLetterTargetArn", ""},
		{"topics: [{name: news, subscriptions: [{queue: a, attributes: {RedrivePolicy: {deadLetterTargetArn: dead}}}]}]\nqueues: [{name: a}]", "deadLetterTargetArn", ""},
		{"topicd: {profile: cloud}\nqueues: [{name: a, attributes: {YdbTopicRetentionSeconds: 259200}}]", "queues", "on an empty database"},
		{"limits: {queues: 1}\nqueues: [{name: a}, {name: b}]", "limit of queues", "more than limits.queues"},
	} {
		used := t.TempDir()
		testcheck.Must(t, os.WriteFile(filepath.Join(used, "LOCK"), nil, 0o600))
		for _, dir := range []string{t.TempDir(), used} {
			wantStatus, wantText := exitUsage, c.rejected
			switch {
			case c.rejected == "":
				wantStatus, wantText = exitOK, "with no warnings"
			case dir == used && c.warning != "":
				wantStatus, wantText = exitOK, c.warning
			}

			status, output := checkFile(t, c.settings, "--data-dir", dir)
			if status != wantStatus || !strings.Contains(output, wantText) {
				t.Errorf("%s, with data %v: status %d, want %d and %q in:\n%s", c.settings, dir == used, status, wantStatus, wantText, output[max(0, len(output)-400):])
			}
		}
	}
}
