//go:build e2e

package e2e

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/internal/testing/testcheck"
)

// inMemory starts a server in memory, in a working directory that must stay empty.
func inMemory(t *testing.T, flags ...string) *Deployment {
	t.Helper()
	d, dir := &Deployment{t: t}, t.TempDir()
	sqsgate, err := filepath.Abs(binary)
	if err != nil {
		t.Fatal(err)
	}
	p, err := launchCommand(t, "gateway", &d.gatewayLog, append([]string{
		"bash", "-c", `cd "$0" && TMPDIR=$PWD exec "$@"`, dir, sqsgate,
		"serve", "--in-memory", "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0", "--topic-listen", "127.0.0.1:0",
	}, flags...)...)
	if err != nil {
		t.Fatalf("%v\n%s", err, &d.gatewayLog)
	}
	d.set(&d.gateway, p)
	t.Cleanup(func() {
		d.Stop()
		if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
			t.Errorf("the server has written %v: %v", files, err)
		}
	})
	return d
}

// askAdmin sends a request to the admin port, and returns the status and the body.
func (d *Deployment) askAdmin(t *testing.T, method, path string, header http.Header) (int, string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, d.AdminURL()+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header = header
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }() // it was only read
	body, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, string(body)
}

// TestInMemoryBound fills a store in memory, and empties it again.
func TestInMemoryBound(t *testing.T) {
	t.Parallel()
	d := inMemory(t, "--in-memory-bytes", "64MiB")
	if _, page := d.askAdmin(t, http.MethodGet, "/ui/", nil); !strings.Contains(page, "Nothing is durable") || !strings.Contains(d.GatewayLog(), "nothing is durable") {
		t.Errorf("the console or the log does not warn:\n%s\n%s", page, d.GatewayLog())
	}
	q := d.Actions(t, jsonProtocol).Create(t, "q")
	in := &sqs.SendMessageInput{QueueUrl: q.URL, MessageBody: aws.String(strings.Repeat("x", 1<<20))}
	var sent int
	var err error
	for ; err == nil && sent < 100; sent++ {
		_, err = q.SendMessage(t.Context(), in)
	}
	if sent < 32 || sent > 64 || !strings.Contains(fmt.Sprint(err), "disk") {
		t.Fatalf("after %d MiB: %v", sent, err)
	}
	q.Delete(q.ReceiveAll(sent - 1)...)
	testcheck.Eventually(t, 30*time.Second, "room for a send", func() bool {
		_, err = q.SendMessage(t.Context(), in)
		return err == nil
	})
}

func TestReset(t *testing.T) {
	t.Parallel()
	config := filepath.Join(t.TempDir(), "sqsgate.yaml")
	if err := os.WriteFile(config, []byte("queues:\n  - name: declared.fifo\n    attributes: {FifoQueue: true}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, d := range map[string]*Deployment{
		"in memory": inMemory(t, "--config", config, "--aws-cooldowns"),
		"on disk":   newDeployment(t, embedded, "--config", config, "--aws-cooldowns", "--allow-reset"),
	} {
		a, topics := d.Actions(t, jsonProtocol), d.SNS(t)
		for round := range 3 {
			list, err := a.ListQueues(t.Context(), &sqs.ListQueuesInput{})
			listed, snsErr := topics.ListTopics(t.Context(), &sns.ListTopicsInput{})
			if err != nil || snsErr != nil || len(list.QueueUrls) != 1 || len(listed.Topics) != 0 {
				t.Fatalf("%s, round %d: %v, %v, %v, %v", name, round, list, err, listed, snsErr)
			}
			// The two queues on one topic leave it behind, and the deduplication ID is always the same.
			for _, q := range []*Queue{a.Create(t, "declared.fifo"), a.Create(t, "q", attributes{"YdbShards": "2"}), a.Create(t, "shared"), a.Create(t, "shared@other")} {
				q.WantNone(0)
			}
			a.Create(t, "shared").Send("shared")
			declared := a.Create(t, "declared.fifo")
			declared.Send("again", inGroup("g", "id"))
			declared.ReceiveOne()
			topic := createSNSTopic(t, topics, "events", nil)
			topic.subscribe(a.Create(t, "q"), nil)
			topic.publish(sns.PublishInput{Message: aws.String("published")})
			if status, body := d.askAdmin(t, http.MethodPost, "/api/reset", http.Header{"Origin": {"http://elsewhere.example"}}); status != http.StatusForbidden {
				t.Fatalf("%s: a reset from another origin: %d %s", name, status, body)
			}
			if status, body := d.askAdmin(t, http.MethodPost, "/api/reset", nil); status != http.StatusOK {
				t.Fatalf("%s: %d %s", name, status, body)
			}
		}
	}
	d := newDeployment(t, embedded)
	d.Actions(t, jsonProtocol).Create(t, "kept")
	if status, body := d.askAdmin(t, http.MethodPost, "/api/reset", nil); status != http.StatusForbidden || !strings.Contains(body, "--allow-reset") {
		t.Errorf("a reset that is not allowed: %d %s", status, body)
	}
}
