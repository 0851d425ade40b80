package load

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/testcheck"
)

// fakeTopics is the topic of a fake queue: what one side writes, both sides read.
type fakeTopics struct {
	queue *fake
	lie   func(consumer string, n int, body []byte) [][]byte // what a reader gets; nil: the body

	mu        sync.Mutex
	consumers map[string]*fakeConsumer
	codecs    []string // of the writers
}

type fakeConsumer struct {
	read, committed int // of everything that was ever in the queue
}

func (f *fakeTopics) AddConsumer(_ context.Context, _, consumer string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.consumers == nil {
		f.consumers = map[string]*fakeConsumer{}
	}
	f.consumers[consumer] = &fakeConsumer{}
	return nil
}

func (f *fakeTopics) DropConsumers(ctx context.Context, _ string, consumers []string) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	for _, name := range consumers {
		delete(f.consumers, name)
	}
	return nil
}

func (f *fakeTopics) Writer(_ context.Context, _, codec string) (TopicWriter, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.codecs = append(f.codecs, codec)
	return &fakeWriter{f}, nil
}

func (f *fakeTopics) Reader(_ context.Context, _, consumer string) (TopicReader, error) {
	return &fakeReader{topics: f, name: consumer}, nil
}

type fakeWriter struct{ topics *fakeTopics }

func (w *fakeWriter) Write(_ context.Context, messages []TopicMessage) error {
	testcheck.Sleep(3 * time.Millisecond)
	for _, m := range messages {
		w.topics.queue.send(entry{MessageBody: string(m.Body), MessageGroupId: m.Group})
	}
	return nil
}

func (*fakeWriter) Close(context.Context) error { return nil }

type fakeReader struct {
	topics *fakeTopics
	name   string
	last   int
}

func (r *fakeReader) Read(ctx context.Context) (out []TopicMessage, err error) {
	for {
		testcheck.Sleep(2 * time.Millisecond)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		r.topics.queue.mu.Lock()
		log := r.topics.queue.log
		r.topics.queue.mu.Unlock()
		r.topics.mu.Lock()
		c := r.topics.consumers[r.name]
		from := c.read
		c.read = len(log)
		r.topics.mu.Unlock()
		for i, body := range log[from:] {
			bodies := [][]byte{[]byte(body)}
			if r.topics.lie != nil {
				bodies = r.topics.lie(r.name, from+i, []byte(body))
			}
			for _, body := range bodies {
				out = append(out, TopicMessage{Body: body})
			}
		}
		if len(out) > 0 {
			r.last = len(log)
			return out, nil
		}
	}
}

func (r *fakeReader) Commit(context.Context) (bool, error) {
	r.topics.mu.Lock()
	defer r.topics.mu.Unlock()
	r.topics.consumers[r.name].committed = r.last
	return true, nil
}

func (*fakeReader) Close(context.Context) error { return nil }

// SQS and Topic API clients get each other's messages, and a violation on either side is reported.
func TestMixed(t *testing.T) {
	for name, tc := range map[string]struct {
		lie  func(consumer string, n int, body []byte) [][]byte
		fifo bool
	}{
		"honest":       {},
		"honest, FIFO": {fifo: true},
		"a reader misses one": {lie: func(consumer string, n int, body []byte) [][]byte {
			if n == 500 && strings.HasSuffix(consumer, "-2") {
				return nil
			}
			return [][]byte{body}
		}},
		"a reader gets one again after its commit": {lie: again()},
		"a standard queue's topic has no order":    {lie: late()},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				queue := &fake{fifo: tc.fifo}
				endpoint, stop := queue.start(t)
				defer stop()
				topics := &fakeTopics{queue: queue, lie: tc.lie}
				r, err := Run(t.Context(), Options{
					Endpoint: endpoint, Scenario: Mixed, FIFO: tc.fifo, Connections: 4, Duration: 300 * time.Millisecond, BodyBytes: 200,
					Topics: topics, TopicWriters: 2, TopicReaders: 2, Consumers: 2,
				})
				if err != nil || r.Ledger.Broken() != 0 || r.Ledger.Received != r.Ledger.Sent || len(r.Readers) != 2 {
					t.Fatalf("%v: %+v", err, r)
				}
				written := r.Calls["topic write"].Messages
				if written < 100 || r.Calls["send"].Messages < 100 || r.Calls["topic read"].Messages < 2*written {
					t.Errorf("%d written, %+v", written, r.Calls)
				}
				var lost, back int64
				for _, reader := range r.Readers {
					lost, back = lost+reader.Ledger.Lost, back+reader.Ledger.CameBack
				}
				wantLost, wantBack := int64(0), int64(0)
				switch {
				case strings.Contains(name, "misses"):
					wantLost = 1
				case strings.Contains(name, "again"):
					wantBack = 1
				}
				if lost != wantLost || back != wantBack || r.Broken() != lost+back {
					t.Errorf("lost %d, back %d: %+v", lost, back, r.Readers)
				}
			})
		})
	}
}

// late holds some messages back from one consumer, as a slow partition does.
func late() func(consumer string, n int, body []byte) [][]byte {
	var held [][]byte
	return func(consumer string, n int, body []byte) [][]byte {
		switch {
		case !strings.HasSuffix(consumer, "-2") || n < 300 || n > 600:
			return [][]byte{body}
		case n < 400:
			held = append(held, body)
			return nil
		case n == 600:
			return append(held, body)
		}
		return [][]byte{body}
	}
}

// The rate is that of both sides together.
func TestMixedRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		queue := &fake{}
		endpoint, stop := queue.start(t)
		defer stop()
		r, err := Run(t.Context(), Options{
			Endpoint: endpoint, Scenario: Mixed, Connections: 3, Duration: 5 * time.Second, BodyBytes: 200, Rate: 20,
			Topics: &fakeTopics{queue: queue}, TopicWriters: 1,
		})
		if err != nil {
			t.Fatal(err)
		}
		if sends, writes := r.Calls["send"].Calls, r.Calls["topic write"].Calls; sends < 73 || sends > 77 || writes < 23 || writes > 27 {
			t.Errorf("%d sends and %d writes in 5 s", sends, writes)
		}
		if got := outcomesOf(r); got != (counts{due: 100, completed: 100}) {
			t.Errorf("operations: %+v", got)
		}
	})
}

// again lets a reader have the first message a second time.
func again() func(string, int, []byte) [][]byte {
	var first []byte
	return func(consumer string, n int, body []byte) [][]byte {
		if strings.HasSuffix(consumer, "-1") && n == 0 {
			first = body
		}
		if strings.HasSuffix(consumer, "-1") && n == 900 {
			return [][]byte{body, first}
		}
		return [][]byte{body}
	}
}

func TestMixedDropsItsConsumers(t *testing.T) {
	for _, interruptAfter := range []time.Duration{time.Second, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			topics := &fakeTopics{queue: &fake{}}
			endpoint, stop := topics.queue.start(t)
			defer stop()
			ctx, cancel := context.WithTimeout(t.Context(), interruptAfter)
			defer cancel()

			r, err := Run(ctx, Options{Endpoint: endpoint, Scenario: Mixed, Duration: 2 * time.Second, Rate: 3, Topics: topics, Consumers: 2})
			if r == nil || len(r.Readers) != 2 || r.Broken() != 0 || len(topics.consumers) != 0 {
				t.Errorf("interrupt after %s: %v, consumers %v", interruptAfter, err, topics.consumers)
			}
		})
	}
}

func TestMixedReportsTheCodecsThatItWrites(t *testing.T) {
	for writers, want := range map[int][]string{0: Codecs(), 2: {"raw", "gzip"}} {
		synctest.Test(t, func(t *testing.T) {
			topics := &fakeTopics{queue: &fake{}}
			o := Options{Scenario: Mixed, Connections: 1, Duration: 300 * time.Millisecond, Topics: topics, TopicWriters: writers, Codecs: Codecs()}
			reported := runShown(t, topics.queue, o).json.Topic.Codecs
			if !slices.Equal(topics.codecs, want) || !slices.Equal(reported, want) {
				t.Errorf("wrote %v and reported %v, want %v", topics.codecs, reported, want)
			}
		})
	}
}

func TestMixedEndsAtItsMessageLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := runShown(t, &fake{}, Options{Scenario: Mixed, Connections: 4, Messages: 195}).json
		if r.Ledger.Sent != 195 || r.Operations.Completed != 20 || r.Operations.Due != 20 {
			t.Errorf("%+v, %+v", r.Ledger, r.Operations)
		}
	})
}
