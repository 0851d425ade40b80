//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/publisher"
	"sqsgate/worker"
)

const (
	bulkMessages = 10_000
	bulkGroups   = 1000
	bulkPoison   = 1234
)

// bulkTable is the destination of a bulk insert. A body is the index of its message, and the messages take turns among the groups.
type bulkTable struct {
	t        *testing.T
	fifo     bool
	redrive  bool
	poisoned atomic.Bool
	gate     chan struct{} // Once 3,000 rows are stored, inserts wait until it is closed.

	mu      sync.Mutex
	rows    map[int]bool
	largest int // batch
}

func (b *bulkTable) count() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.rows)
}

func (b *bulkTable) insert(_ context.Context, batch []worker.Message) []worker.Outcome {
	if b.count() >= 3000 {
		<-b.gate
	}
	if b.poisoned.Load() && slices.ContainsFunc(batch, func(m worker.Message) bool { return m.Body == strconv.Itoa(bulkPoison) }) {
		panic("poison")
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	b.largest = max(b.largest, len(batch))
	for _, m := range batch {
		index, err := strconv.Atoi(m.Body)
		if err != nil {
			b.t.Error(err)
		}

		previous := index - bulkGroups
		mayBeDead := previous == bulkPoison && b.redrive
		if b.fifo && previous >= 0 && !b.rows[previous] && !mayBeDead {
			b.t.Errorf("message %d was handled before %d", index, previous)
		}
		b.rows[index] = true
	}
	return slices.Repeat([]worker.Outcome{worker.Ack()}, len(batch))
}

// Two Workers drain a queue with one message that makes every batch panic, while the queue's owner is killed.
// Without a redrive policy, that message and the rest of its FIFO group stay until the handler is repaired.
func TestBulkWorkersSurviveAPoisonMessageAndAFailover(t *testing.T) {
	for _, name := range []string{"rows", "rows.fifo"} {
		for _, redrive := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/redrive=%t", name, redrive), func(t *testing.T) { drainInBulk(t, name, redrive) })
		}
	}
}

func drainInBulk(t *testing.T, name string, redrive bool) {
	f := newFleet(t)
	client := f.balancedClient()
	table := &bulkTable{t: t, fifo: strings.HasSuffix(name, ".fifo"), redrive: redrive, gate: make(chan struct{}), rows: map[int]bool{}}
	table.poisoned.Store(true)
	url := createForBulk(t, client, name)
	deadURL := createForBulk(t, client, "dead-"+name)
	publishForBulk(t, client, url)

	o := worker.Options{Client: client, QueueURL: url, Visibility: 5 * time.Second, BulkSize: 200, BulkHandler: table.insert}
	if redrive {
		o.MaxAttempts = 4
		o.DeadLetterQueue = "dead-" + name
	}
	var workers sync.WaitGroup
	defer workers.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	openGate := sync.OnceFunc(func() { close(table.gate) })
	defer openGate()
	for range 2 {
		w, err := worker.New(o)
		testcheck.Must(t, err)
		workers.Go(func() {
			if err := w.Run(ctx); err != nil {
				t.Errorf("Run returned %v, want nil", err)
			}
		})
	}

	testcheck.Eventually(t, time.Minute, "3,000 rows are stored", func() bool { return table.count() >= 3000 })
	owner, _ := f.home(name)
	f.take(owner).kill()
	openGate()

	wantRows, wantLeft, wantDead := bulkMessages-1, 0, 1
	if !redrive {
		wantLeft, wantDead = 1, 0
		if table.fifo {
			wantLeft = bulkMessages/bulkGroups - bulkPoison/bulkGroups
		}
		wantRows = bulkMessages - wantLeft
	}
	testcheck.Eventually(t, 3*time.Minute, "only the poison message and those that it blocks are left", func() bool {
		return table.count() == wantRows && hasMessages(t, client, url, wantLeft) && hasMessages(t, client, deadURL, wantDead)
	})

	if !redrive {
		table.poisoned.Store(false)
		testcheck.Eventually(t, time.Minute, "the repaired handler has stored the rest", func() bool {
			return table.count() == bulkMessages && hasMessages(t, client, url, 0)
		})
	}
	stop()
	workers.Wait()
	if table.largest <= 10 {
		t.Errorf("the largest batch has %d messages, want more than one receive", table.largest)
	}
}

// balancedClient connects to the running gateways in turn.
func (f *fleet) balancedClient() *sqs.Client {
	var turn atomic.Int64
	transport := &http.Transport{MaxIdleConnsPerHost: 300, DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
		var running []string
		for _, name := range f.names() {
			if p := f.proc(name); p != nil {
				running = append(running, p.addr.SQS)
			}
		}
		return new(net.Dialer).DialContext(ctx, network, running[int(turn.Add(1))%len(running)])
	}}
	f.t.Cleanup(transport.CloseIdleConnections)
	return f.client(f.proc("a").addr.SQS, transport)
}

func createForBulk(t *testing.T, client *sqs.Client, name string) (url string) {
	t.Helper()
	in := &sqs.CreateQueueInput{QueueName: &name}
	if strings.HasSuffix(name, ".fifo") {
		in.Attributes = attributes{"FifoQueue": "true"}
	}
	out, err := client.CreateQueue(t.Context(), in)
	testcheck.Must(t, err)
	return *out.QueueUrl
}

func publishForBulk(t *testing.T, client *sqs.Client, url string) {
	t.Helper()
	messages := make([]publisher.Message, bulkMessages)
	for i := range messages {
		messages[i].Body = strconv.Itoa(i)
		if strings.HasSuffix(url, ".fifo") {
			messages[i].GroupID = strconv.Itoa(i % bulkGroups)
		}
	}

	p, err := publisher.Open(t.Context(), publisher.Options{Client: client, QueueURL: url})
	testcheck.Must(t, err)
	_, err = p.PublishAll(t.Context(), slices.Values(messages))
	testcheck.Must(t, err)
}

// hasMessages reports whether a queue is reachable, and has want messages that are visible or in flight.
func hasMessages(t *testing.T, client *sqs.Client, url string, want int) bool {
	t.Helper()
	names := []types.QueueAttributeName{types.QueueAttributeNameApproximateNumberOfMessages, types.QueueAttributeNameApproximateNumberOfMessagesNotVisible}
	out, err := client.GetQueueAttributes(t.Context(), &sqs.GetQueueAttributesInput{QueueUrl: &url, AttributeNames: names})
	if err != nil {
		return false
	}

	total := 0
	for _, text := range out.Attributes {
		n, err := strconv.Atoi(text)
		testcheck.Must(t, err)
		total += n
	}
	return total == want
}
