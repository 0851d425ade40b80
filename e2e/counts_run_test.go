//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"
	"golang.org/x/sync/errgroup"

	"sqsgate/cmd/sqsload/process"
	"sqsgate/cmd/sqsload/sqs"
	"sqsgate/internal/retry"
	"sqsgate/internal/testing/testcheck"
)

const (
	countTimeout     = 30 * time.Second // of a request; longer than the gateway's own
	countConcurrency = 16
	smallQueuePause  = 50 * time.Millisecond
)

// countRun is the deployment of one subtest of TestCounts. Its small queue takes one queue, one partition and
// one connection of the limits. The client is that of sqsload, which needs little CPU time and never retries.
type countRun struct {
	*testing.T
	d        *Deployment
	endpoint sqs.Endpoint
	conn     *sqs.Conn // for the test's goroutine; it connects when first used
	cycles   atomic.Int64
}

// startCountRun starts a deployment and its small queue. Any error of that queue fails the test.
func startCountRun(t *testing.T, deploy func(testing.TB) *Deployment) *countRun {
	t.Helper()
	r := &countRun{T: t}
	if deploy == nil {
		r.d = newDeployment(t, separate)
	} else {
		r.d = deploy(t)
	}
	var err error
	r.endpoint, err = sqs.ParseEndpoint(r.d.Endpoint(), false)
	testcheck.Must(r, err)
	r.conn = r.connect(r.endpoint)
	conn := r.connect(r.endpoint)
	small, err := conn.CreateQueue("small", nil)
	testcheck.Must(r, err)
	testcheck.Must(r, cycle(conn, small, "first"))

	done := make(chan struct{})
	go func() {
		defer close(done)
		var slowest time.Duration
		for more := true; more; {
			more = retry.Wait(t.Context(), smallQueuePause, nil) // the last cycle follows the test
			began := time.Now()
			if err := cycle(conn, small, fmt.Sprint(r.cycles.Load())); err != nil {
				t.Errorf("the small queue failed after %d cycles: %v", r.cycles.Load(), err)
				return
			}
			r.cycles.Add(1)
			slowest = max(slowest, time.Since(began))
		}
		_, peak := process.Resident(r.d.GatewayPID())
		t.Logf("small queue: %d cycles, the slowest in %v; gateway: at most %d MiB", r.cycles.Load(), slowest.Round(time.Millisecond), peak>>20)
	}()
	t.Cleanup(func() { <-done })
	return r
}

// withoutDatabaseQuotas starts a separate topicd without a profile, for a count that a YDB database allows only after
// its administrator has raised its quotas.
func withoutDatabaseQuotas(t testing.TB) *Deployment {
	t.Helper()
	return startDeployment(t, &Deployment{split: true, topics: []string{}})
}

// withoutLimitOnNewIDs starts the embedded server, for a count whose producer IDs take minutes on a cluster.
func withoutLimitOnNewIDs(t testing.TB) *Deployment {
	t.Helper()
	return newDeployment(t, embedded)
}

// smallQueueWorks waits for a whole cycle of the small queue, for limits that are reached only briefly.
func (r *countRun) smallQueueWorks() {
	r.Helper()
	from := r.cycles.Load()
	testcheck.Eventually(r, countTimeout, "a cycle of the small queue", func() bool { return r.cycles.Load() >= from+2 })
}

// rejected checks the code of an error of the sqsload client.
func (r *countRun) rejected(err error, code string) {
	r.Helper()
	if err == nil || sqs.Code(err) != code {
		r.Errorf("beyond the limit: got %v, want %s", err, code)
	}
}

func (r *countRun) connect(endpoint sqs.Endpoint) *sqs.Conn {
	conn := sqs.NewConn(endpoint, countTimeout, nil)
	r.Cleanup(func() { _ = conn.Close() }) // no request is in flight
	return conn
}

func (r *countRun) create(name string, a attributes) sqs.Queue {
	r.Helper()
	q, err := r.conn.CreateQueue(name, a)
	testcheck.Must(r, err)
	return q
}

// each calls do for 0 to n-1 on several connections, logs how long that took, and fails at the first error.
func (r *countRun) each(what string, n int, do func(conn *sqs.Conn, i int) error) {
	r.Helper()
	began := time.Now()
	var next atomic.Int64
	group, ctx := errgroup.WithContext(context.Background())
	for range countConcurrency {
		conn := r.connect(r.endpoint)
		group.Go(func() error {
			for i := int(next.Add(1)) - 1; i < n && ctx.Err() == nil; i = int(next.Add(1)) - 1 {
				if err := do(conn, i); err != nil {
					return fmt.Errorf("%s, %d of %d: %w", what, i+1, n, err)
				}
			}
			return nil
		})
	}
	err := group.Wait()
	r.Logf("%s: %d in %v", what, n, time.Since(began).Round(time.Millisecond))
	if r.d.split {
		r.Logf("the gateway has %d streams", r.gauge("sqsgate_ydb_streams"))
	}
	testcheck.Must(r, err)
}

// gauge returns a metric of the gateway that has no labels.
func (r *countRun) gauge(name string) int {
	r.Helper()
	_, page := r.d.admin(r, "/metrics")
	_, rest, _ := strings.Cut(page, "\n"+name+" ")
	text, _, _ := strings.Cut(rest, "\n")
	value, err := strconv.ParseFloat(text, 64)
	if err != nil {
		r.Fatalf("reading the metric %s: %v", name, err)
	}
	return int(value)
}

func (r *countRun) attribute(q sqs.Queue, name string) string {
	r.Helper()
	var out struct{ Attributes map[string]string }
	testcheck.Must(r, r.conn.Call("GetQueueAttributes", map[string]any{"QueueUrl": q.URL, "AttributeNames": []string{name}}, &out))
	return out.Attributes[name]
}

// written reports whether every partition of a YDB topic has a message.
func (r *countRun) written(topic string, partitions int) func() bool {
	db := r.d.YDB(r)
	return func() bool {
		described, err := db.Topic().Describe(r.Context(), topic, topicoptions.IncludePartitionStats())
		testcheck.Must(r, err)
		if len(described.Partitions) != partitions {
			r.Fatalf("%s has %d partitions, want %d", topic, len(described.Partitions), partitions)
		}
		return !slices.ContainsFunc(described.Partitions, func(p topictypes.PartitionInfo) bool { return p.PartitionStats.PartitionsOffset.End == 0 })
	}
}

// cycle sends, receives and deletes a message on an empty queue.
func cycle(conn *sqs.Conn, q sqs.Queue, body string) error {
	if err := conn.Send(q, sqs.Outgoing{Body: []byte(body)}); err != nil {
		return err
	}
	return drain(conn, q, []string{body})
}

// drain receives and deletes exactly these bodies, in any order.
func drain(conn *sqs.Conn, q sqs.Queue, want []string) error {
	for missing := slices.Clone(want); len(missing) > 0; {
		got, err := conn.Receive(q, 10, 20*time.Second, nil)
		if err != nil {
			return err
		}
		if len(got) == 0 {
			return fmt.Errorf("messages are missing: %d of %d in %s", len(missing), len(want), q.URL)
		}
		for i, m := range got {
			at := slices.Index(missing, string(m.Body))
			if at < 0 {
				return fmt.Errorf("%s returned the unexpected message %q", q.URL, abbreviate(string(m.Body)))
			}
			missing = slices.Delete(missing, at, at+1)
			got[i].Receipt = bytes.Clone(m.Receipt) // the next call reuses the buffer
		}
		if err := wholeBatch(conn.DeleteBatch(q, got)); err != nil {
			return err
		}
	}
	return nil
}

func sendTen(conn *sqs.Conn, q sqs.Queue) error {
	return wholeBatch(conn.SendBatch(q, slices.Repeat([]sqs.Outgoing{{Body: []byte("m")}}, 10)))
}

// wholeBatch turns the first rejected entry of a batch into an error.
func wholeBatch(rejected []sqs.Rejection, err error) error {
	if len(rejected) > 0 {
		return errors.Join(err, &sqs.Failure{Code: rejected[0].Code, Message: "an entry of a batch failed"})
	}
	return err
}

func withPartitions(n int) attributes {
	return attributes{"YdbMinActivePartitions": strconv.Itoa(n), "YdbMaxActivePartitions": strconv.Itoa(n)}
}
