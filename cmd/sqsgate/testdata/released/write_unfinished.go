//go:build ignore

package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/record"
)

// unfinished holds the programs of the archives in which an early release was killed in the middle of its work:
//
//	go run write*.go sqsgate-0.3 unfinished-backlog.zip
//	go run write*.go sqsgate-0.3 unfinished-frozen.zip sqsgate-0.4
//	go run write*.go sqsgate-0.3 unfinished-cut.zip sqsgate-0.18
//	go run write*.go sqsgate-0.3 unfinished-moves.zip
//	go run write*.go sqsgate-0.5 unfinished-purge.zip
//
// Some depend on the order of concurrent writes. Repeat such a run if it panics.
var unfinished = map[string]func(*writer){
	"unfinished-backlog.zip": (*writer).writeBacklogs,
	"unfinished-frozen.zip":  (*writer).writeFrozen,
	"unfinished-cut.zip":     (*writer).writeCut,
	"unfinished-moves.zip":   (*writer).writeMoves,
	"unfinished-purge.zip":   (*writer).writePurge,

	"consumers-0.20.zip": (*writer).writeConsumers, // See write_consumers.go.
	"consumers-0.21.zip": (*writer).writeConsumers,
	"consumers-0.22.zip": (*writer).writeConsumers,
	"consumers-0.23.zip": (*writer).writeLaterConsumers,
}

const (
	// relayMoves is the number of publications that a subscription's own consumer forwards at a time.
	relayMoves = 2048
	// backlog is the number of publications to each topic.
	backlog = 2200
)

// backlogQueues lists the subscribed queues of each topic. Only a standard queue shows a repeated delivery.
var backlogQueues = map[string][]string{"news": {"plain"}, "news.fifo": {"ordered.fifo", "unordered"}}

// writeBacklogs leaves subscriptions at stage 0. Each has delivered its first publication.
func (w *writer) writeBacklogs() {
	w.session(os.Args[1], syscall.SIGKILL, func() {
		for topic, queues := range backlogQueues {
			create := []string{"Name", topic}
			if filepath.Ext(topic) == ".fifo" {
				create = append(create, attributes("FifoTopic", "true")...)
			}
			arn := element("TopicArn", w.sns("CreateTopic", create...))
			for _, name := range queues {
				w.slowQueue(name)
				w.sns("Subscribe", append(attributes("RawMessageDelivery", "true"), "TopicArn", arn, "Protocol", "sqs", "Endpoint", queueARN+name)...)
			}
		}

		w.publishBatch(0)
		for name := range w.SNS.Deliveries {
			await("the first delivery to "+name, func() bool { return w.visible(name) > 0 })
		}
		for first := 10; first < backlog; first += 10 {
			w.publishBatch(first)
		}
		w.checkBacklogs()
	})
}

// publishBatch publishes ten numbered messages to each topic. The test repeats the first and the last FIFO batch.
func (w *writer) publishBatch(first int) {
	for topic, queues := range backlogQueues {
		params := []string{"TopicArn", strings.Replace(queueARN, "sqs", "sns", 1) + topic}
		for n := first; n < first+10; n++ {
			body := fmt.Sprintf(`{"n":%d}`, n)
			member := fmt.Sprint("PublishBatchRequestEntries.member.", n-first+1, ".")
			params = append(params, member+"Id", strconv.Itoa(n), member+"Message", body)
			if filepath.Ext(topic) == ".fifo" {
				params = append(params, member+"MessageGroupId", "group", member+"MessageDeduplicationId", strconv.Itoa(n))
			}
			for _, name := range queues {
				w.SNS.Deliveries[name] = append(w.SNS.Deliveries[name], body)
			}
		}

		e := w.sns("PublishBatch", params...)
		if strings.Count(e.Response, "<MessageId>") != 10 {
			panic(e.Response)
		}
		if first == 0 || first == backlog-10 {
			w.SNS.Publications = append(w.SNS.Publications, e)
		}
	}
}

func (w *writer) checkBacklogs() {
	time.Sleep(2 * time.Second) // the counts are approximate
	for name, bodies := range w.SNS.Deliveries {
		if left := len(bodies) - w.visible(name); left <= relayMoves {
			panic(fmt.Sprintf("%s lacks only %d publications", name, left))
		}
	}
}

// writeFrozen leaves the subscriptions of writeBacklogs at stage 1.
func (w *writer) writeFrozen() {
	w.writeBacklogs()
	w.session(os.Args[3], syscall.SIGKILL, w.awaitCuts)
	w.killAt(func(batch []byte) bool { return bytes.Contains(batch, []byte(`"stage":2`)) })
	if got := w.countLogged(`"stage":1`); got != len(w.SNS.Deliveries) {
		panic(fmt.Sprintf("only %d subscriptions were frozen before the first cut", got))
	}
}

// writeCut leaves the subscriptions of writeBacklogs at stage 2, with publications on both sides of the cut.
func (w *writer) writeCut() {
	w.writeBacklogs()
	w.session(os.Args[3], syscall.SIGKILL, func() {
		w.awaitCuts()
		w.publishBatch(backlog)
		w.checkBacklogs()
	})
}

func (w *writer) awaitCuts() {
	await("the cuts", func() bool { return w.countLogged(`"stage":2`) >= len(w.SNS.Deliveries) })
}

// writeMoves leaves dead letters that their queues have not accepted, and a move task whose first copies are stored,
// but not journaled as moved.
func (w *writer) writeMoves() {
	const messages = 25
	w.session(os.Args[1], syscall.SIGKILL, func() {
		w.beginDeadLetters("jobs", "dead")
		w.beginDeadLetters("jobs.fifo", "dead.fifo")

		w.create("parked", object{})
		w.create("source", object{"RedrivePolicy": `{"deadLetterTargetArn":"` + queueARN + `parked","maxReceiveCount":1}`})
		w.create("target", object{})
		w.sendVisible("parked", messages)
		w.expectMoved("parked", "target")
		w.call("StartMessageMoveTask", "", object{"SourceArn": queueARN + "parked", "DestinationArn": queueARN + "target", "MaxNumberOfMessagesPerSecond": 10}, nil)
		await("the first copies", func() bool { return w.visible("target") > 0 })
	})

	written := 0 // the first message is written to parked, and then to target
	w.killAt(func(batch []byte) bool {
		isAfterCopy := written == 2
		written += bytes.Count(batch, []byte("message 0 of parked"))
		return isAfterCopy
	})
}

// beginDeadLetters lets messages fail whose dead-letter queue accepts only the first one.
func (w *writer) beginDeadLetters(name, dlq string) {
	w.slowQueue(dlq)
	w.create(name, object{"RedrivePolicy": `{"deadLetterTargetArn":"` + queueARN + dlq + `","maxReceiveCount":1}`})
	for range 4 {
		w.receive(name, w.send(name, "visible", object{}), 0)
		w.call("ReceiveMessage", name, object{"WaitTimeSeconds": 1}, nil)
	}
	if got := w.visible(dlq); got != 1 {
		panic(fmt.Sprintf("%s has %d messages, want only the first", dlq, got))
	}
	w.expectMoved(name, dlq)
}

func (w *writer) expectMoved(from, to string) {
	w.Queues[to].Messages = w.Queues[from].Messages
	w.Queues[from].Messages = nil
}

// journalProducer matches the producer ID of a journal record. Its last part is the partition.
var journalProducer = regexp.MustCompile(`sc/[0-9a-f]{16}/(\d)`)

// writePurge leaves a split FIFO queue whose purge is in the journal of the parent, but not in those of the children.
func (w *writer) writePurge() {
	const name = "split.fifo"
	w.session(os.Args[1], syscall.SIGTERM, func() {
		w.create(name, object{"YdbPartitionWriteSpeedBytes": "4096", "YdbMaxActivePartitions": "2"})
		w.sendDeleted(name)
		w.splitAll(name)
		w.sendVisible(name, 8)
		time.Sleep(2 * time.Second) // the children copy the parent's deduplication IDs
	})

	const marker = "the purge follows"
	w.session(os.Args[1], syscall.SIGKILL, func() {
		await("the three partitions", func() bool { return w.visible(name) == len(w.Queues[name].Messages)-1 })
		time.Sleep(2 * time.Second)
		w.call("TagQueue", name, object{"Tags": object{"note": marker}}, nil)
		w.call("PurgeQueue", name, object{}, nil)
	})

	began := false
	purged := ""
	w.killAt(func(batch []byte) bool {
		if purged != "" {
			return true
		}
		began = began || bytes.Contains(batch, []byte(marker))
		for _, match := range journalProducer.FindAllSubmatch(batch, -1) {
			if began {
				purged += string(match[1])
			}
		}
		return false
	})
	if strings.Trim(purged, "0") != "" {
		panic("the purge has first reached the partitions " + purged)
	}

	messages := w.Queues[name].Messages
	for _, m := range messages {
		if splitDepth(m) == splitDepth(messages[0]) {
			m.State = "purged"
		}
	}
}

// splitDepth returns the upper part of a sequence number of release 0.7 or earlier, which grows with each split.
func splitDepth(m *message) int64 {
	n, err := strconv.ParseInt(m.Sequence, 10, 64)
	must(err)
	return n >> 48
}

// killAt restores what an earlier kill would have left. It truncates the newest write-ahead log before the first batch
// that matches, and removes the file that counts the acknowledged batches.
func (w *writer) killAt(matches func(batch []byte) bool) {
	name, log := w.newestLog()
	number, err := strconv.ParseUint(strings.TrimSuffix(filepath.Base(name), ".log"), 10, 64)
	must(err)

	batches := newReader(record.NewReader, log, number)
	for {
		offset := batches.Offset()
		next, err := batches.Next()
		must(err)
		batch, err := io.ReadAll(next)
		must(err)
		if matches(batch) {
			must(errors.Join(os.Truncate(name, offset), os.Remove(filepath.Join(w.dir, "data", "ACKED"))))
			return
		}
	}
}

// newReader converts the log's number to the type that Pebble keeps internal.
func newReader[Number ~uint64](open func(io.Reader, Number) *record.Reader, log []byte, number uint64) *record.Reader {
	return open(bytes.NewReader(log), Number(number))
}

func (w *writer) countLogged(text string) int {
	_, log := w.newestLog()
	return bytes.Count(log, []byte(text))
}

func (w *writer) newestLog() (name string, content []byte) {
	names, err := filepath.Glob(filepath.Join(w.dir, "data", "*.log"))
	must(err)
	name = names[len(names)-1]
	content, err = os.ReadFile(name)
	must(err)
	return name, content
}
