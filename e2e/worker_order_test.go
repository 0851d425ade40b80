//go:build e2e

package e2e

import (
	"context"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/worker"
)

// It follows the steps of "Keep a failed message in its place" in docs/go-worker.md.
func TestFailedMessageKeepsItsPlaceInItsGroup(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../docs/go-worker.md")
	testcheck.Must(t, err)
	commands := regexp.MustCompile("`sqsgate ((?:peek|messages release) orders.fifo [^`]*)`").FindAllStringSubmatch(string(page), -1)
	if len(commands) != 2 {
		t.Fatalf("the page has the commands %q, want peek and release", commands)
	}

	r := &runbook{t: t, d: newDeployment(t, embedded)}
	r.client = r.d.SQS(t)
	run := func(command, want string) {
		out, err := exec.CommandContext(t.Context(), binary, append(strings.Fields(command), "--admin", r.d.AdminURL())...).CombinedOutput()
		if err != nil || !strings.Contains(string(out), want) {
			t.Fatalf("%s ended with %v, and printed\n%s\nwant %q", command, err, out, want)
		}
	}
	q := r.create("orders.fifo", attributes{"FifoQueue": "true"})
	for _, body := range strings.Fields("1 2 3 4 5 6 7 8") {
		q.Send(body, inGroup("customer-7", body))
	}

	var repaired atomic.Bool
	var ledger runbookLedger
	w, err := worker.New(worker.Options{Client: r.client, QueueURL: *q.URL, Handler: func(_ context.Context, m worker.Message) worker.Outcome {
		if m.Body == "3" && !repaired.Load() {
			return worker.RetryAfter(min(time.Duration(m.ReceiveCount)*time.Minute, time.Hour))
		}
		ledger.mu.Lock()
		defer ledger.mu.Unlock()
		ledger.processed = append(ledger.processed, m.Body)
		return worker.Ack()
	}})
	testcheck.Must(t, err)
	result := make(chan error, 1)
	go func() { result <- w.Run(t.Context()) }()
	testcheck.Eventually(t, 30*time.Second, "the group is blocked", func() bool { return q.Counts() == [3]string{"5", "1", "0"} })

	// SqsgateBacklogOld watches this gauge, which must grow while other groups continue.
	age := regexp.MustCompile(`(?m)^sqsgate_queue_oldest_message_age_seconds\{queue="orders.fifo"\} (\d+)`)
	testcheck.Eventually(t, 45*time.Second, "the gauge shows the blocked group", func() bool {
		match := age.FindStringSubmatch(r.d.metrics(t))
		if match == nil {
			return false
		}
		seconds, err := strconv.Atoi(match[1])
		return err == nil && seconds >= 2
	})
	q.Send("other", inGroup("customer-8", "other"))
	testcheck.Eventually(t, 30*time.Second, "the other group continues", func() bool { return len(ledger.bodies()) == 3 })

	run(commands[0][1], "Group customer-7 is blocked")
	repaired.Store(true)
	run(commands[1][1]+" --yes", "Released 1 message.")
	testcheck.Eventually(t, 10*time.Second, "the queue is empty", func() bool { return isEmpty(q) })

	testcheck.Must(t, w.Close())
	testcheck.Must(t, <-result)
	if got, want := strings.Join(ledger.bodies(), " "), "1 2 other 3 4 5 6 7 8"; got != want {
		t.Errorf("handled %q, want %q", got, want)
	}
}
