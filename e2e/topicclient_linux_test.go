//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"

	"golang.org/x/sync/errgroup"

	"sqsgate/gateway/admin"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testport"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

const (
	eventQueue = "events.fifo"
	// Each caller of the one writer has groups of its own. Every second caller writes asynchronously.
	eventCallers, groupsPerCaller = 4, 10
)

// TestLibraryEventsReachPlainWorkers writes zstd events with package topicclient, fast enough to make a FIFO queue
// split. Meanwhile the queue's owner and the topic server are killed. Workers that use boto3 and decode nothing must get
// every event with its attributes, in order. An event may be delivered again, but must be stored only once.
func TestLibraryEventsReachPlainWorkers(t *testing.T) {
	t.Parallel()
	if cluster() != "" {
		t.Skip("the test needs a topic server of its own: SQSGATE_E2E_YDB names a cluster")
	}
	boto3 := realClients[slices.IndexFunc(realClients, func(c realClient) bool { return c.name == "boto3" })]
	boto3.skipUnlessInstalled(t)

	for _, profile := range []topicd.Profile{topicd.ProfileCloud, topicd.Profile251, topicd.ProfileNewest} {
		t.Run(string(profile), func(t *testing.T) {
			t.Parallel()
			p := startEventPipeline(t, profile)
			p.startWorkers(boto3)
			stopWriting := p.startWriter()

			p.awaitSplits(1)
			owner := p.owner()
			p.gateways[owner].kill()
			p.awaitProgress("the owner was killed")
			p.serve(owner)

			p.KillTopicd()
			p.StartTopicd()
			p.awaitProgress("the topic server was killed")
			p.awaitSplits(p.splits() + 1)
			p.awaitProgress("the last split")

			p.checkDeliveries(stopWriting())
		})
	}
}

// eventPipeline is a topic server with three gateways, which keep their addresses across a restart.
type eventPipeline struct {
	*Deployment
	t        *testing.T
	gateways map[string]*proc // by SQS address, which is also the gateway's name
	splits   func() int
	written  atomic.Int64
	logFile  string // of the workers
}

func startEventPipeline(t *testing.T, profile topicd.Profile) *eventPipeline {
	d := &Deployment{split: true, topics: []string{"--topicd-profile", string(profile), clockOffset}}
	d.attach(t)
	d.StartTopicd()

	p := &eventPipeline{Deployment: d, t: t, gateways: map[string]*proc{}, logFile: filepath.Join(t.TempDir(), "events")}
	testcheck.Must(t, os.WriteFile(p.logFile, nil, 0o600))
	for range 3 {
		p.serve(testport.Reserve(t))
	}

	d.Actions(t, jsonProtocol).Create(t, eventQueue, attributes{
		"YdbDecodeBodies": "true", "YdbPartitionWriteSpeedBytes": "131072", "YdbMaxActivePartitions": "32", "VisibilityTimeout": "5",
	})
	db := d.YDB(t)
	p.splits = func() int { return partitions(t.Context(), t, db, eventQueue) / 2 }
	return p
}

func (p *eventPipeline) serve(address string) {
	gateway := launch(p.t, "gateway", &p.gatewayLog, "serve", "--listen", address, "--admin-listen", "127.0.0.1:0", "--ydb", p.TopicDSN(),
		"--peer-listen", "127.0.0.1:0", "--peer-secret", "a secret of gateways", "--peer-name", address)
	p.t.Cleanup(gateway.kill)
	p.gateways[address] = gateway
	p.set(&p.gateway, gateway)
}

// owner returns the address of the queue's owner.
func (p *eventPipeline) owner() string {
	var queue admin.Queue
	testcheck.Eventually(p.t, clientTimeout, "the queue has an owner", func() bool {
		response, err := http.Get(p.AdminURL() + "/api/queues/" + eventQueue)
		testcheck.Must(p.t, err)
		defer func() { _ = response.Body.Close() }()
		return json.NewDecoder(response.Body).Decode(&queue) == nil && p.gateways[queue.Home] != nil
	})
	return queue.Home
}

// startWorkers starts one worker for each gateway.
func (p *eventPipeline) startWorkers(client realClient) {
	for address := range p.gateways {
		newClientApp(p.t, client, address).start([]string{debianPython, "event_worker.py", eventQueue, p.logFile}, "")
	}
}

// startWriter writes without a pause. stop returns how many events each group has. No write may fail.
func (p *eventPipeline) startWriter() (stop func() (perGroup map[string]int)) {
	w, err := topicclient.OpenWriter(p.t.Context(), topicclient.WriterOptions{Driver: p.YDB(p.t), Topic: eventQueue, Compression: topicclient.Zstd, BufferBytes: 256 << 10})
	testcheck.Must(p.t, err)

	var stopping atomic.Bool
	var callers errgroup.Group
	rounds := make([]int, eventCallers)
	for caller := range eventCallers {
		write := w.Write
		if caller%2 == 1 {
			write = p.asynchronous(w)
		}
		callers.Go(func() error {
			for ; !stopping.Load(); rounds[caller]++ {
				if err := write(p.t.Context(), eventsOfRound(caller, rounds[caller])...); err != nil {
					p.t.Error(err)
					return err
				}
				p.written.Add(groupsPerCaller)
			}
			return nil
		})
	}
	p.t.Cleanup(func() {
		_ = callers.Wait() // The callers have reported their errors.
		ctx, cancel := context.WithTimeout(context.Background(), clientTimeout)
		defer cancel()
		testcheck.Must(p.t, w.Close(ctx))
	})

	return func() map[string]int {
		stopping.Store(true)
		testcheck.Must(p.t, callers.Wait())
		testcheck.Must(p.t, w.Flush(p.t.Context()))
		perGroup := map[string]int{}
		for caller, count := range rounds {
			for _, event := range eventsOfRound(caller, 0) {
				perGroup[event.GroupID] = count
			}
		}
		return perGroup
	}
}

// asynchronous returns a replacement for Write that only fills the writer's buffer.
func (p *eventPipeline) asynchronous(w *topicclient.Writer) func(context.Context, ...topicclient.Message) error {
	report := func(err error) {
		if err != nil {
			p.t.Error(err)
		}
	}
	return func(ctx context.Context, events ...topicclient.Message) error {
		for _, event := range events {
			if err := w.WriteAsync(ctx, event, report); err != nil {
				return err
			}
		}
		return nil
	}
}

// eventsOfRound returns one event for each of a caller's groups. They are large, so that few saturate a partition.
func eventsOfRound(caller, number int) (events []topicclient.Message) {
	for i := range groupsPerCaller {
		padding := make([]byte, 16<<10)
		_, _ = rand.Read(padding) // It never fails.
		group := fmt.Sprintf("customer-%d-%d", caller, i)
		events = append(events, topicclient.Message{
			Body:       fmt.Appendf(nil, `{"number":%d,"padding":"%x"}`, number, padding),
			GroupID:    group,
			Attributes: eventHeaders(group, number),
		})
	}
	return events
}

func eventHeaders(group string, number int) map[string]string {
	return map[string]string{"tenant": "tenant of " + group, "event": strconv.Itoa(number)}
}

func (p *eventPipeline) awaitSplits(count int) {
	testcheck.Eventually(p.t, 2*clientTimeout, fmt.Sprint("split ", count), func() bool { return p.splits() >= count })
}

// awaitProgress waits until more events are both written and delivered.
func (p *eventPipeline) awaitProgress(after string) {
	const more = eventCallers * groupsPerCaller
	written, delivered := p.written.Load(), len(p.deliveries())
	testcheck.Eventually(p.t, clientTimeout, "progress after "+after, func() bool {
		return p.written.Load() >= written+more && len(p.deliveries()) >= delivered+more
	})
}

// eventDelivery is a line of the workers' log.
type eventDelivery struct {
	ID, Group string
	Number    int
	Headers   map[string]string
}

// deliveries returns the first delivery of each stored message, in order.
func (p *eventPipeline) deliveries() (first []eventDelivery) {
	log, err := os.ReadFile(p.logFile)
	testcheck.Must(p.t, err)

	seen := map[string]bool{}
	for line := range bytes.Lines(log[:bytes.LastIndexByte(log, '\n')+1]) {
		var d eventDelivery
		testcheck.Must(p.t, json.Unmarshal(line, &d))
		if !seen[d.ID] {
			seen[d.ID] = true
			first = append(first, d)
		}
	}
	return first
}

func (p *eventPipeline) checkDeliveries(want map[string]int) {
	testcheck.Eventually(p.t, clientTimeout, "all events are delivered", func() bool { return int64(len(p.deliveries())) >= p.written.Load() })

	next := map[string]int{}
	for _, d := range p.deliveries() {
		if d.Number != next[d.Group] || !maps.Equal(d.Headers, eventHeaders(d.Group, d.Number)) {
			p.t.Fatalf("got %+v, want event %d of its group with its headers", d, next[d.Group])
		}
		next[d.Group]++
	}
	if !maps.Equal(next, want) {
		p.t.Errorf("the events of each group: got %v, want %v", next, want)
	}
	p.t.Logf("%d events, %d splits", p.written.Load(), p.splits())
}
