//go:build e2e

package e2e

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicwriter"

	"sqsgate/cmd/sqsload/sqs"
	"sqsgate/internal/testing/testcheck"
)

// openQueues returns how many queues with this many partitions the topic server has sessions for, by the rule
// in docs/limits.md. It leaves room for the catalog and the small queue.
func (r *countRun) openQueues(partitions int) int {
	const reserved = 8
	return (statedValues(r, "topicd.limits.sessions:")[0] - reserved) / (3*partitions + 1)
}

// countQueues creates all queues, and uses as many as can be open.
func countQueues(r *countRun, values []int) {
	queues := make([]sqs.Queue, values[0]-1)
	r.each("queues created", len(queues), func(conn *sqs.Conn, i int) (err error) {
		queues[i], err = conn.CreateQueue(fmt.Sprint("q", i), nil)
		return err
	})
	_, err := r.conn.CreateQueue("one-more", nil)
	r.rejected(err, "OverLimit")
	open := min(len(queues), r.openQueues(1))
	r.each("queues used", open, func(conn *sqs.Conn, i int) error { return cycle(conn, queues[len(queues)-1-i], "m") })
}

func countPartitionsPerQueue(r *countRun, values []int) {
	n := values[0]
	_, err := r.conn.CreateQueue("one-more", withPartitions(n+1))
	r.rejected(err, "OverLimit")
	r.useAllPartitions("wide", r.create("wide", withPartitions(n)), n)
}

// useAllPartitions sends until every partition of a queue has a message, and then receives and deletes them all.
func (r *countRun) useAllPartitions(name string, q sqs.Queue, partitions int) {
	r.Helper()
	var sent []string
	for written := r.written(name, partitions); !written(); {
		if len(sent) > 100*partitions {
			r.Fatalf("%d messages did not reach all partitions of %s", len(sent), name)
		}
		r.each("messages sent", 2*partitions, func(conn *sqs.Conn, _ int) error { return conn.Send(q, sqs.Outgoing{Body: []byte("m")}) })
		sent = append(sent, slices.Repeat([]string{"m"}, 2*partitions)...)
	}
	r.each("queues drained", 1, func(conn *sqs.Conn, _ int) error { return drain(conn, q, sent) })
}

// countPartitions creates all partitions, and uses as many queues as can be open.
func countPartitions(r *countRun, values []int) {
	total, width := values[0]-1, statedValues(r, "limits.partitions_per_queue:")[0]
	queues := make([]sqs.Queue, (total+width-1)/width)
	r.each("queues created", len(queues), func(conn *sqs.Conn, i int) (err error) {
		queues[i], err = conn.CreateQueue(fmt.Sprint("q", i), withPartitions(min(width, total-i*width)))
		return err
	})
	_, err := r.conn.CreateQueue("one-more", nil)
	r.rejected(err, "OverLimit")
	r.useAllPartitions("q0", queues[0], width)
	r.each("queues used", min(len(queues), r.openQueues(width)), func(conn *sqs.Conn, i int) error { return cycle(conn, queues[i], "m") })
}

func countNameDepth(r *countRun, values []int) {
	testcheck.Must(r, cycle(r.conn, r.create(strings.Repeat("d/", values[0]-1)+"q", nil), "m"))
	_, err := r.conn.CreateQueue(strings.Repeat("d/", values[0])+"q", nil)
	r.rejected(err, "OverLimit")
}

// countDelayed puts all delayed messages into one partition, in front of a visible one. It writes them through
// the Topic API, whose batches are larger.
func countDelayed(r *countRun, values []int) {
	a := withPartitions(1)
	a["DelaySeconds"], a["YdbPartitionWriteSpeedBytes"] = "900", strconv.Itoa(50<<20)
	q := r.create("delayed", a)
	w := startWriter(r, r.d.YDB(r), "delayed", topicoptions.WithWriterCodec(topictypes.CodecRaw),
		topicoptions.WithWriterMaxQueueLen(10_000), topicoptions.WithWriterSetAutoCreatedAt(false))
	for left := values[0]; left > 0; left -= 1000 {
		batch := make([]topicwriter.Message, min(left, 1000))
		for i := range batch {
			batch[i].Data = strings.NewReader("m")
		}
		testcheck.Must(r, w.Write(r.Context(), batch...))
	}
	testcheck.Must(r, w.Close(r.Context()))
	r.Log("the delayed messages are written")
	testcheck.Must(r, r.conn.Call("SendMessage", map[string]any{"QueueUrl": q.URL, "MessageBody": "visible", "DelaySeconds": 0}, nil))
	testcheck.Eventually(r, 5*time.Minute, "the visible message arrives", func() bool {
		got, err := r.conn.Receive(q, 10, 20*time.Second, nil)
		testcheck.Must(r, err)
		if len(got) > 1 || len(got) == 1 && string(got[0].Body) != "visible" {
			r.Fatalf("received %d messages, the first %q; want only the visible one", len(got), got[0].Body)
		}
		return len(got) == 1
	})
	if got := r.attribute(q, "ApproximateNumberOfMessagesDelayed"); got != strconv.Itoa(values[0]) {
		r.Errorf("%s messages are delayed, want %d", got, values[0])
	}
}

func countMessageBytes(r *countRun, values []int) {
	q, body := r.create("large", nil), strings.Repeat("x", values[0])
	testcheck.Must(r, cycle(r.conn, q, body))
	r.rejected(r.conn.Send(q, sqs.Outgoing{Body: []byte(body + "x")}), "InvalidParameterValueException")
	first, second := body[:len(body)/2], body[len(body)/2:]
	testcheck.Must(r, wholeBatch(r.conn.SendBatch(q, []sqs.Outgoing{{Body: []byte(first)}, {Body: []byte(second)}})))
	r.rejected(wholeBatch(r.conn.SendBatch(q, []sqs.Outgoing{{Body: []byte(first)}, {Body: []byte(second + "x")}})), "BatchRequestTooLong")
	testcheck.Must(r, drain(r.conn, q, []string{first, second}))
}

func countInFlight(r *countRun, values []int) {
	a := withPartitions(1)
	a["VisibilityTimeout"] = "3600"
	q, batches := r.create("in-flight", a), values[0]/10
	r.each("batches sent", batches+1, func(conn *sqs.Conn, _ int) error { return sendTen(conn, q) })
	var receipt atomic.Value
	r.each("batches received", batches, func(conn *sqs.Conn, _ int) error {
		for left := 10; left > 0; {
			got, err := conn.Receive(q, left, 20*time.Second, nil)
			if err != nil {
				return err
			}
			if len(got) == 0 {
				return fmt.Errorf("%s returned no message", q.URL)
			}
			left -= len(got)
			receipt.Store(string(got[0].Receipt))
		}
		return nil
	})
	_, err := r.conn.Receive(q, 1, 0, nil)
	r.rejected(err, "OverLimit")
	if got, err := r.conn.Receive(q, 1, time.Second, nil); err != nil || len(got) > 0 {
		r.Errorf("a long poll at the limit returned %d messages and %v, want nothing", len(got), err)
	}
	testcheck.Must(r, r.conn.Delete(q, fmt.Append(nil, receipt.Load())))
	testcheck.Must(r, drain(r.conn, q, []string{"m"}))
}

// countFIFORate offers the stated rate for five seconds, and then as much as it can.
func countFIFORate(r *countRun, values []int) {
	a := withPartitions(1)
	a["FifoQueue"] = "true"
	q := r.create("rate.fifo", a)
	var id atomic.Int64
	send := func(conn *sqs.Conn) error {
		batch := make([]sqs.Outgoing, 10)
		for i := range batch {
			batch[i] = sqs.Outgoing{Body: []byte("m"), Group: []byte("g"), Deduplication: fmt.Append(nil, id.Add(1))}
		}
		return wholeBatch(conn.SendBatch(q, batch))
	}
	testcheck.Must(r, send(r.conn)) // opens the queue
	tick := time.NewTicker(10 * time.Second / time.Duration(values[0]))
	defer tick.Stop()
	r.each("batches sent at the rate", 5*values[0]/10, func(conn *sqs.Conn, _ int) error {
		<-tick.C
		return send(conn)
	})

	results := make(chan error, values[0]/2) // five seconds' worth at once
	for range cap(results) {
		conn := r.connect(r.endpoint)
		go func() { results <- send(conn) }()
	}
	throttled := 0
	for range cap(results) {
		if err := <-results; err != nil {
			r.rejected(err, "RequestThrottled")
			throttled++
		}
	}
	if throttled == 0 {
		r.Errorf("none of %d simultaneous batches was throttled", cap(results))
	}
}

// countMoveTasks runs tasks that each move one message a second, so that none ends during the test.
func countMoveTasks(r *countRun, values []int) {
	const batches = 12
	n, destination := values[0], r.create("destination", nil)
	to := r.attribute(destination, "QueueArn")
	arn := func(i int) string { return fmt.Sprint(strings.TrimSuffix(to, "destination"), "dead", i) }
	r.each("dead-letter queues filled", n+1, func(conn *sqs.Conn, i int) error {
		dead, err := conn.CreateQueue(fmt.Sprint("dead", i), nil)
		for range batches {
			if err == nil {
				err = sendTen(conn, dead)
			}
		}
		if err == nil {
			_, err = conn.CreateQueue(fmt.Sprint("source", i), attributes{"RedrivePolicy": redriveTo(arn(i))})
		}
		return err
	})
	start := func(conn *sqs.Conn, i int) error {
		return conn.Call("StartMessageMoveTask", map[string]any{"SourceArn": arn(i), "DestinationArn": to, "MaxNumberOfMessagesPerSecond": 1}, nil)
	}
	r.each("tasks started", n, start)
	r.rejected(start(r.conn, n), "RequestThrottled")
	for i := range n {
		testcheck.Eventually(r, time.Minute, "every task moves messages", func() bool {
			var out struct {
				Results []struct {
					Status                           string
					ApproximateNumberOfMessagesMoved int
				}
			}
			testcheck.Must(r, r.conn.Call("ListMessageMoveTasks", map[string]any{"SourceArn": arn(i)}, &out))
			if len(out.Results) != 1 || out.Results[0].Status != "RUNNING" {
				r.Fatalf("the tasks of %s are %+v, want one that is running", arn(i), out.Results)
			}
			return out.Results[0].ApproximateNumberOfMessagesMoved > 0
		})
	}
}

func redriveTo(arn string) string {
	return fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":1}`, arn)
}
