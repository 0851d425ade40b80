package load

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"sqsgate/cmd/sqsload/internal/groups"
	"sqsgate/cmd/sqsload/internal/ledger"
	"sqsgate/cmd/sqsload/report"
	"sqsgate/cmd/sqsload/sqs"
	"sqsgate/codec"
	"sqsgate/internal/retry"
)

const (
	maxTopicClients = 256
	writerGroups    = 10 // groups that each writer uses exclusively
	// maxAhead is the backlog of the queue or of a consumer at which the topic writers pause. SQS workers
	// need no limit, because they receive twice what they send.
	maxAhead = 5000
	aheadLap = 5 * time.Millisecond
)

// Codecs are the codecs that writers of the topic can use.
func Codecs() []string { return []string{"raw", "gzip", "zstd"} }

// Topics opens the topic of a queue to writers and readers of the Topic API.
type Topics interface {
	// Writer starts a writer that compresses with one of Codecs.
	Writer(ctx context.Context, queue, codec string) (TopicWriter, error)
	// AddConsumer adds a consumer that gets every message written from now on.
	AddConsumer(ctx context.Context, queue, consumer string) error
	DropConsumers(ctx context.Context, queue string, consumers []string) error
	Reader(ctx context.Context, queue, consumer string) (TopicReader, error)
}

// TopicWriter is safe for concurrent use.
type TopicWriter interface {
	// Write returns when the messages are durable, and the caller may then reuse their memory. After an error other
	// than topicclient.ErrNotWritten, they may or may not be stored.
	Write(ctx context.Context, messages []TopicMessage) error
	Close(ctx context.Context) error
}

// TopicMessage is a message with the group that an SQS client sees.
type TopicMessage struct {
	Body  []byte
	Group string // "" is none

	// These are the fields of a topicclient.Message.
	DeduplicationID            string
	Attributes, AttributeTypes map[string]string
}

// TopicReader is not safe for concurrent use.
type TopicReader interface {
	// Read waits for messages. They have only their attributes, and their bodies as they were before compression.
	Read(ctx context.Context) ([]TopicMessage, error)
	// Commit commits the messages of the last Read. committed is false if their partition has moved to
	// another reader, which will read them again.
	Commit(ctx context.Context) (committed bool, err error)
	Close(ctx context.Context) error
}

// original decodes a message body that a topic writer compressed.
func original(m sqs.Incoming) ([]byte, error) {
	if len(m.Encoding) == 0 {
		return m.Body, nil
	}
	return codec.Decode(string(m.Body), string(m.Encoding))
}

// topicSide runs the Topic API writers and readers of the mixed scenario.
type topicSide struct {
	run     *run
	meters  []*meter
	readers []*consumer
	pace    *pacer // of the writers

	writing  sync.WaitGroup
	reading  sync.WaitGroup
	stopRead context.CancelFunc
}

// consumer is what all readers of one consumer have read.
type consumer struct {
	name   string
	ledger *ledger.Ledger
}

// openTopics adds the consumers and starts the readers.
func (r *run) openTopics(ctx context.Context, queue string, begin time.Time) (*topicSide, error) {
	o := &r.options
	t := &topicSide{run: r}
	for i := range o.Consumers {
		c := &consumer{name: fmt.Sprintf("%s-%d", r.name, i+1)}
		// A reader has no visibility timeout: uncommitted messages may be redelivered at any time.
		c.ledger = ledger.New(begin, 0, o.producers(), o.groups())
		if err := o.Topics.AddConsumer(ctx, queue, c.name); err != nil {
			return nil, err
		}
		r.addedConsumers = append(r.addedConsumers, c.name)
		t.readers = append(t.readers, c)
	}
	reading, stop := context.WithCancel(ctx)
	t.stopRead = stop
	for i := range o.TopicReaders {
		c := t.readers[i%len(t.readers)]
		reader, err := o.Topics.Reader(reading, queue, c.name)
		if err != nil {
			t.close()
			return nil, err
		}
		m := newMeter(o.Connections+i, r.series)
		t.meters = append(t.meters, m)
		t.reading.Go(func() { t.read(reading, reader, c, m) })
	}
	return t, nil
}

// close stops the readers. It is idempotent.
func (t *topicSide) close() {
	if t == nil {
		return
	}
	t.stopRead()
	t.reading.Wait()
}

// consumers returns the topic consumers, or nil if t is nil.
func (t *topicSide) consumers() []*consumer {
	if t == nil {
		return nil
	}
	return t.readers
}

// wait waits for the writers, which end with the load.
func (t *topicSide) wait() {
	if t != nil {
		t.writing.Wait()
	}
}

func (t *topicSide) all() []*meter {
	if t == nil {
		return nil
	}
	return slices.Clone(t.meters)
}

// dueIn counts the writes that are scheduled in a period.
func (t *topicSide) dueIn(w period) int64 {
	if t == nil {
		return 0
	}
	if end := t.pace.exhausted.Load(); end != nil {
		w = w.until(*end)
	}
	return t.pace.dueIn(w)
}

// read reads until its context ends.
func (t *topicSide) read(ctx context.Context, reader TopicReader, c *consumer, m *meter) {
	defer leave(ctx, reader.Close)
	var ids []ledger.ID
	var due []time.Time
	for ctx.Err() == nil {
		asked := time.Now()
		messages, err := reader.Read(ctx)
		now := time.Now()
		if err != nil {
			t.backOff(ctx, m, callRead, err, now)
			continue
		}
		ids, due = ids[:0], due[:0]
		for _, message := range messages {
			n, ours := t.run.bodies.parse(message.Body)
			switch {
			case !ours || !c.ledger.Knows(n.id):
				c.ledger.Foreign()
				continue
			case !n.whole || !maps.Equal(message.Attributes, t.run.bodies.lines.of(n.id).values):
				c.ledger.Corrupt(n.id)
			}
			ids = append(ids, n.id)
			due = append(due, n.due)
		}
		c.ledger.Received(ids, asked, now)
		m.delivered(callRead, due, now)
		committed, err := reader.Commit(ctx)
		if err != nil {
			t.backOff(ctx, m, callRead, err, time.Now())
			continue
		}
		if committed {
			now = time.Now()
			for _, id := range ids {
				c.ledger.Deleting(id)
				c.ledger.Deleted(id, now)
			}
		}
	}
}

// leave closes a Topic API client, even if the run's context has ended.
func leave(ctx context.Context, closing func(context.Context) error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), removeTimeout)
	defer cancel()
	_ = closing(ctx) // All writes are durable and all reads are recorded.
}

// backOff counts a failure and waits before the client retries.
func (t *topicSide) backOff(ctx context.Context, m *meter, c call, err error, at time.Time) {
	if ctx.Err() != nil {
		m.degrade(interrupted)
		return // The run has ended.
	}
	t.run.noteTopicFailure(err)
	m.failed(c, topicCode(err), at)
	retry.Wait(ctx, lastBackoff, nil)
}

// write starts the writers, which run until the end. The caller waits for t.writing.
func (t *topicSide) write(ctx context.Context, queue string, measured period, start, end time.Time) error {
	if t == nil {
		return nil
	}
	o := &t.run.options
	for _, m := range t.meters { // of the readers, which are already running
		m.begin(measured)
	}

	t.pace = &pacer{start: start, rate: o.Rate * float64(o.TopicWriters) / float64(o.Connections+o.TopicWriters)}
	for i := range o.TopicWriters {
		producer := o.firstProducer() + o.connectionLimit + i
		w, err := t.run.openWriter(ctx, queue, o.Codecs[i%len(o.Codecs)])
		if err != nil {
			return err
		}
		m := newMeter(o.Connections+o.TopicReaders+i, t.run.series)
		m.begin(measured)
		t.meters = append(t.meters, m)
		t.writing.Go(func() {
			defer leave(ctx, w.Close)
			t.writeAll(ctx, w, producer, m, end)
		})
	}
	return nil
}

func (t *topicSide) writeAll(ctx context.Context, w TopicWriter, producer int, calls *meter, end time.Time) {
	o := &t.run.options
	timer := time.NewTimer(0)
	defer timer.Stop()
	firstGroup := o.Queues*o.Groups + (producer-o.connectionLimit)*writerGroups
	var ids []ledger.ID
	for seq := 0; ; {
		due, ok := t.pace.next(ctx, timer, end)
		if !ok {
			return
		}
		for t.ahead() > maxAhead && t.run.left.Load() > 0 && time.Now().Before(end) {
			if !pause(ctx, timer, time.Now().Add(aheadLap)) {
				return
			}
		}
		if !time.Now().Before(end) {
			return
		}

		n := t.run.reserve(batchSize)
		if n == 0 {
			t.pace.exhaust(due)
			return
		}

		calls.startOperation(due, o.Rate > 0)
		messages := make([]TopicMessage, 0, batchSize)
		ids = ids[:0]
		for range n {
			id := ledger.ID{Producer: producer, Seq: seq, Group: -1}
			if o.FIFO {
				id.Group = firstGroup + seq%writerGroups
			}
			seq++
			one := t.run.topicMessage(id, t.run.bodies.append(nil, id, due), "")
			if o.FIFO {
				one.Group = string(groups.AppendID(nil, id.Group))
			}
			messages = append(messages, one)
			ids = append(ids, id)
		}
		limit, cancel := context.WithTimeout(ctx, o.Timeout)
		err := w.Write(limit, messages)
		cancel()
		now := time.Now()
		calls.requestEnded(now, err == nil)
		if err != nil {
			for _, id := range ids {
				t.run.unsent(id, false)
			}
			t.backOff(ctx, calls, callWrite, err, now)
			calls.endOperation(now)
			continue
		}
		for _, id := range ids {
			t.run.sent(id)
		}
		calls.done(callWrite, due, now, len(ids))
		calls.endOperation(now)
	}
}

// ahead returns the largest backlog of the queue and the topic consumers.
func (t *topicSide) ahead() int64 {
	highest := t.run.ledger.Missing()
	for _, c := range t.readers {
		highest = max(highest, c.ledger.Missing())
	}
	return highest
}

func (t *topicSide) report(out *report.Run, settled bool) {
	if t == nil {
		return
	}
	o := &t.run.options
	if out.Topic == nil {
		out.Topic = &report.Topic{Writers: o.TopicWriters, Codecs: o.Codecs[:min(len(o.Codecs), o.TopicWriters)]}
	}
	out.Topic.Readers = o.TopicReaders
	for _, c := range t.readers {
		out.Readers = append(out.Readers, report.Reader{Consumer: c.name, Ledger: c.ledger.Result(settled)})
	}
}
