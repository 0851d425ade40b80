//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/google/go-cmp/cmp"

	"sqsgate/internal/testing/testcheck"
)

// runbook runs the shell blocks of a section of docs/runbooks.md. The blocks share their variables.
type runbook struct {
	t      *testing.T
	d      *Deployment
	client *sqs.Client
	dir    string
	blocks []string
}

func openRunbook(t *testing.T, title string, blocks int, flags ...string) *runbook {
	t.Helper()
	page, err := os.ReadFile("../docs/runbooks.md")
	testcheck.Must(t, err)
	_, section, _ := strings.Cut(string(page), "\n## "+title+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	r := &runbook{t: t, d: newDeployment(t, embedded, flags...), dir: t.TempDir()}
	r.client = r.d.SQS(t)
	for _, match := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, -1) {
		r.blocks = append(r.blocks, match[1])
	}
	if len(r.blocks) != blocks {
		t.Fatalf("%q has %d blocks of commands, but the test runs %d", title, len(r.blocks), blocks)
	}
	testcheck.Must(t, os.Symlink(binary, filepath.Join(r.dir, "sqsgate")))
	testcheck.Must(t, os.WriteFile(filepath.Join(r.dir, "variables"), nil, 0o600))
	return r
}

// run runs a block with id for MESSAGE_ID, and answers its questions with yes. It must succeed and print want.
func (r *runbook) run(block int, id, want string) string {
	r.t.Helper()
	script := strings.ReplaceAll(r.blocks[block], "MESSAGE_ID", id)
	cmd := exec.CommandContext(r.t.Context(), "sh", "-aec", ". ./variables\n"+script+"\nstatus=$?\nexport -p > variables.$$\nmv variables.$$ variables\nexit $status")
	cmd.Dir = r.dir
	cmd.Env = []string{"PATH=" + r.dir + ":" + os.Getenv("PATH"), "SQSGATE_ADMIN=" + r.d.AdminURL(), "SQSGATE_YES=true", "AWS_ENDPOINT_URL=" + r.d.Endpoint()}
	out, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(out), want) {
		r.t.Errorf("%s\nended with %v, and printed\n%s\nwant %q", script, err, out, want)
	}
	return string(out)
}

// create creates a queue with exactly this name.
func (r *runbook) create(name string, a attributes) *Queue {
	r.t.Helper()
	out, err := r.client.CreateQueue(r.t.Context(), &sqs.CreateQueueInput{QueueName: &name, Attributes: a})
	testcheck.Must(r.t, err)
	return &Queue{Actions: r.d.Actions(r.t, jsonProtocol), t: r.t, URL: out.QueueUrl}
}

// runbookLedger records the messages that consumers have processed.
type runbookLedger struct {
	mu        sync.Mutex
	processed []string
}

func (l *runbookLedger) bodies() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.processed)
}

// consume starts a consumer. It leaves a message that begins with fails in flight, with the rest of its batch.
func (r *runbook) consume(q *Queue, l *runbookLedger, fails string) (stop func()) {
	ctx, cancel := context.WithCancel(r.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil {
			// The request is not interrupted, because that could leave messages in flight.
			got, err := r.client.ReceiveMessage(context.WithoutCancel(ctx), &sqs.ReceiveMessageInput{QueueUrl: q.URL, MaxNumberOfMessages: 10, WaitTimeSeconds: 1})
			if err != nil {
				r.t.Error(err)
				return
			}
			for _, m := range got.Messages {
				if strings.HasPrefix(*m.Body, fails) {
					break
				}
				if _, err := r.client.DeleteMessage(context.WithoutCancel(ctx), &sqs.DeleteMessageInput{QueueUrl: q.URL, ReceiptHandle: m.ReceiptHandle}); err != nil {
					r.t.Error(err)
				}
				l.mu.Lock()
				l.processed = append(l.processed, *m.Body)
				l.mu.Unlock()
			}
		}
	})
	stop = func() {
		cancel()
		running.Wait()
	}
	r.t.Cleanup(stop)
	return stop
}

func isEmpty(q *Queue) bool { return q.Counts() == [3]string{"0", "0", "0"} }

// These are the blocks of commands in the runbook for a poison message.
const (
	listBlocked = iota
	sortByReceives
	moveFIFO
	moveStandard
	showDeadLetter
	sendBack
	saveAndDelete
	poisonBlocks
)

func TestRunbookForAPoisonMessage(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		block         int
		output, saved string
		processed     []string
	}{
		"sent back": {block: sendBack, output: "Moved 1 message.", processed: []string{"other", "pay", "ship", "poison"}},
		"deleted":   {block: saveAndDelete, output: "Deleted 1 message.", saved: `"poison"`, processed: []string{"other", "pay", "ship"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := openRunbook(t, "A poison message", poisonBlocks)
			dead := r.create("orders-dlq.fifo", attributes{"FifoQueue": "true"})
			policy := func(maxReceiveCount int) string {
				return fmt.Sprintf(`{"deadLetterTargetArn": %q, "maxReceiveCount": %d}`, dead.Attributes()["QueueArn"], maxReceiveCount)
			}
			q := r.create("orders.fifo", attributes{"FifoQueue": "true", "VisibilityTimeout": "600", "RedrivePolicy": policy(1)})
			for _, body := range []string{"poison", "pay", "ship"} {
				q.Send(body, inGroup("customer-7", body))
			}
			ledger := new(runbookLedger)
			stop := r.consume(q, ledger, "poison")
			testcheck.Eventually(t, 30*time.Second, "the group is in flight", func() bool { return q.Counts()[1] != "0" })
			q.Send("other", inGroup("customer-8", "other"))
			testcheck.Eventually(t, 30*time.Second, "the other group is processed", func() bool { return len(ledger.bodies()) == 1 })

			id := firstMessageID(r.run(listBlocked, "", "Group customer-7 is blocked"))
			stop()
			// Step 2 keeps the rest of the batch, which has reached the limit too, from becoming dead letters.
			_, err := r.client.SetQueueAttributes(t.Context(), &sqs.SetQueueAttributesInput{QueueUrl: q.URL, Attributes: attributes{"RedrivePolicy": policy(10)}})
			testcheck.Must(t, err)
			r.run(moveFIFO, id, "Moved 1 message.")
			stop = r.consume(q, ledger, "nothing")
			testcheck.Eventually(t, 30*time.Second, "the group is processed", func() bool { return isEmpty(q) })
			r.run(showDeadLetter, id, "orders.fifo")
			r.run(tt.block, id, tt.output)
			testcheck.Eventually(t, 30*time.Second, "both queues are empty", func() bool { return isEmpty(dead) && isEmpty(q) })
			stop()

			if diff := cmp.Diff(tt.processed, ledger.bodies()); diff != "" {
				t.Errorf("processed messages (-want +got):\n%s", diff)
			}
			saved, _ := os.ReadFile(filepath.Join(r.dir, "poison.jsonl")) // Only one ending writes it.
			if !strings.Contains(string(saved), tt.saved) {
				t.Errorf("the saved copy is %q", saved)
			}
		})
	}
}

// firstMessageID returns the first ID in the output of peek.
func firstMessageID(output string) string {
	_, id, _ := strings.Cut(output, "Message ")
	id, _, _ = strings.Cut(id, " ")
	return id
}

func TestRunbookForAPoisonMessageWithoutAPolicy(t *testing.T) {
	t.Parallel()
	r := openRunbook(t, "A poison message", poisonBlocks)
	r.create("orders-dlq.fifo", attributes{"FifoQueue": "true"})
	q := r.create("orders.fifo", attributes{"FifoQueue": "true", "VisibilityTimeout": "600"})
	for _, body := range []string{"poison", "pay"} {
		q.Send(body, inGroup("customer-7", body))
	}
	ledger := new(runbookLedger)
	stop := r.consume(q, ledger, "poison")
	testcheck.Eventually(t, 30*time.Second, "the group is in flight", func() bool { return q.Counts()[1] != "0" })

	id := firstMessageID(r.run(listBlocked, "", "Group customer-7 is blocked"))
	stop()
	r.run(moveFIFO, id, "Moved 1 message.")

	// The text of steps 4 and 5 changes their commands.
	r.blocks[showDeadLetter] = strings.Replace(r.blocks[showDeadLetter], "--id MESSAGE_ID", "--contains poison", 1)
	r.blocks[sendBack] = strings.TrimSpace(r.blocks[sendBack]) + " --to orders.fifo"
	id = firstMessageID(r.run(showDeadLetter, "", "| poison"))
	r.run(sendBack, id, "Moved 1 message.")

	stop = r.consume(q, ledger, "nothing")
	testcheck.Eventually(t, 30*time.Second, "both messages are processed", func() bool { return len(ledger.bodies()) == 2 })
	stop()
	if got := ledger.bodies(); !slices.Equal(got, []string{"pay", "poison"}) {
		t.Errorf("processed %v", got)
	}
}

func TestRunbookKeepsALongerRetention(t *testing.T) {
	t.Parallel()
	r := openRunbook(t, "A worker deleted messages by mistake", 5, "--topic-retention", "72h")
	buildStandIn(t, filepath.Join(r.dir, "aws"))
	r.create("orders", nil)
	r.run(0, "", "was 259200 seconds")
	r.run(0, "", "was 259200 seconds")
}

func TestRunbookForMistakenDeletions(t *testing.T) {
	t.Parallel()
	r := openRunbook(t, "A worker deleted messages by mistake", 5)
	buildStandIn(t, filepath.Join(r.dir, "aws"))
	q := r.create("orders", attributes{"VisibilityTimeout": "600"})
	want := map[string]int{}
	for batch := range 20 {
		in := &sqs.SendMessageBatchInput{QueueUrl: q.URL}
		for i := range 10 {
			body := fmt.Sprint([]string{"lost", "backlog"}[i%2], "-", batch, "-", i)
			in.Entries = append(in.Entries, types.SendMessageBatchRequestEntry{Id: &body, MessageBody: &body})
			want[body] = 1
		}
		_, err := r.client.SendMessageBatch(t.Context(), in)
		testcheck.Must(t, err)
	}
	// The faulty consumer deletes every other message, so the backlog lies between the lost ones.
	for _, m := range q.ReceiveAll(len(want)) {
		if strings.HasPrefix(*m.Body, "lost") {
			q.Delete(m)
		} else {
			q.Hide(m, 0)
		}
	}
	r.run(0, "", "was 3600 seconds")
	r.run(0, "", "was 86400 seconds")

	r.run(1, "", "| lost-0-0")
	const completed = "The replay is COMPLETED. It sent 100 messages to orders."
	var replaying sync.WaitGroup
	defer replaying.Wait()
	replaying.Go(func() { r.run(2, "", completed) })
	testcheck.Eventually(t, 30*time.Second, "the replay has started", func() bool { return strings.Contains(r.admin(http.MethodGet, "replays"), `"status"`) })
	ledger := new(runbookLedger)
	stop := r.consume(q, ledger, "nothing")
	r.run(3, "", completed)
	testcheck.Eventually(t, 30*time.Second, "the queue is empty", func() bool { return isEmpty(q) })
	stop()
	got := map[string]int{}
	for _, body := range ledger.bodies() {
		got[body]++
	}
	if !maps.Equal(got, want) {
		t.Errorf("times that each message was processed (-want +got):\n%s", cmp.Diff(want, got))
	}

	r.admin(http.MethodPost, "replays?all=true&rate=1")
	r.run(4, "", "The replay is CANCELLED.")
}

// admin calls a route of the queue "orders", and returns the response.
func (r *runbook) admin(method, route string) string {
	r.t.Helper()
	request, err := http.NewRequestWithContext(r.t.Context(), method, r.d.AdminURL()+"/api/queues/orders/"+route, nil)
	testcheck.Must(r.t, err)
	response, err := http.DefaultClient.Do(request)
	testcheck.Must(r.t, err)
	defer func() { _ = response.Body.Close() }() // The body has been read.
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		r.t.Fatalf("%s %s: status %d with %s: %v", method, route, response.StatusCode, body, err)
	}
	return string(body)
}
