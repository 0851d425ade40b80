//go:build e2e

package e2e

import (
	"context"
	"maps"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/internal/testing/testcheck"
)

// A backup that is taken under load has every send and every delete that was acknowledged before it began.
func TestBackupUnderLoad(t *testing.T) {
	t.Parallel()
	d := newDeployment(t, embedded)
	q := d.Actions(t, jsonProtocol).Create(t, "q", attributes{"VisibilityTimeout": "1"})
	const sent, deleting, deleted = 1, 2, 3
	var mu sync.Mutex
	ledger := map[string]int{} // by body
	note := func(body string, state int) {
		mu.Lock()
		defer mu.Unlock()
		ledger[body] = max(ledger[body], state)
	}
	snapshot := func() map[string]int {
		mu.Lock()
		defer mu.Unlock()
		return maps.Clone(ledger)
	}
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	var load sync.WaitGroup
	defer load.Wait()
	defer stop()
	for worker := range 4 {
		load.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				body := strconv.Itoa(4*i+worker) + strings.Repeat(" ", 2000)
				if _, err := q.SendMessage(ctx, &sqs.SendMessageInput{QueueUrl: q.URL, MessageBody: &body}); err == nil {
					note(body, sent)
				}
				if i%2 == 0 {
					continue
				}
				if got, err := q.ReceiveMessage(ctx, q.receiving(1, 0)); err == nil && len(got.Messages) == 1 {
					m := got.Messages[0]
					note(*m.Body, deleting)
					if _, err := q.DeleteMessage(ctx, &sqs.DeleteMessageInput{QueueUrl: q.URL, ReceiptHandle: m.ReceiptHandle}); err == nil {
						note(*m.Body, deleted)
					}
				}
			}
		})
	}
	testcheck.Eventually(t, 30*time.Second, "the load runs", func() bool { return len(snapshot()) >= 400 })
	before, dir := snapshot(), filepath.Join(t.TempDir(), "backup")
	for _, args := range [][]string{{"backup", dir, "--admin", d.AdminURL()}, {"store", "verify", dir}} {
		if out, err := exec.CommandContext(t.Context(), binary, args...).CombinedOutput(); err != nil || !strings.Contains(string(out), dir+" is intact") {
			t.Fatalf("%s: %v\n%s", args[0], err, out)
		}
	}
	stop()
	load.Wait()

	d.Kill()
	d.dataDir = dir
	d.Start()
	q = d.Actions(t, jsonProtocol).Create(t, "q", attributes{"VisibilityTimeout": "1"})
	restored := map[string]bool{}
	for got := q.Receive(10, 2, visibleAfter(600)); len(got) > 0; got = q.Receive(10, 2, visibleAfter(600)) {
		for _, m := range got {
			restored[aws.ToString(m.Body)] = true
		}
	}
	for body, state := range before {
		if lost, back := ledger[body] == sent && !restored[body], state == deleted && restored[body]; lost || back {
			t.Errorf("message %s is lost: %t, delivered after its delete: %t", strings.TrimSpace(body), lost, back)
		}
	}
	kept := 0
	for body := range before {
		if restored[body] {
			kept++
		}
	}
	if kept < len(before)/4 {
		t.Errorf("the backup has only %d of %d messages, although half were never deleted", kept, len(before))
	}
}
