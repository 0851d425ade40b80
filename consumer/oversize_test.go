package consumer_test

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/ydb"
	"sqsgate/partition"
	"sqsgate/topicd"
)

const kib = 1 << 10

// put stores records of a writer with or without a producer ID.
func (s *stack) put(path string, partition int64, producer string, records ...codec.Record) {
	s.t.Helper()
	testserver.Write(s.t, s.conn, path, partition, producer, records...)
}

// text returns a record that repeats one letter.
func text(letter string, size int) codec.Record {
	return codec.Record{Codec: codec.Raw, Data: []byte(strings.Repeat(letter, size))}
}

func gzipped(size int) codec.Record {
	return codec.Record{Codec: codec.Gzip, Data: bytes.Repeat([]byte{0x1f}, size)}
}

// letters returns the letter of each received message, or # if it is compressed.
func letters(messages []consumer.Received) string {
	var b strings.Builder
	for _, m := range messages {
		if m.Record.Codec == codec.Raw {
			b.WriteByte(m.Record.Data[0])
		} else {
			b.WriteByte('#')
		}
	}
	return b.String()
}

// limited gives a stack a small response size limit.
func limited(skip bool) func(*consumer.Options) {
	return func(o *consumer.Options) {
		o.MaxResponseBytes, o.SkipOversized, o.Registerer = 64*kib, skip, prometheus.NewRegistry()
	}
}

// outcomes counts oversized messages by the label of their metric.
type outcomes = map[string]int

// wantOversized checks the consumer's counts of oversized messages. The next consumer starts at zero.
func (s *stack) wantOversized(want outcomes) {
	s.t.Helper()
	got := make(outcomes)
	reg, ok := s.options.Registerer.(*prometheus.Registry)
	if !ok {
		s.t.Fatal("no registry")
	}
	s.options.Registerer = prometheus.NewRegistry()
	families, err := reg.Gather()
	testcheck.Must(s.t, err)
	for _, family := range families {
		if family.GetName() != "sqsgate_consumer_oversized_messages_total" {
			continue
		}
		for _, m := range family.GetMetric() {
			got[m.GetLabel()[0].GetValue()] = int(m.GetCounter().GetValue())
		}
	}
	if !maps.Equal(got, want) {
		s.t.Errorf("the oversized messages are %v, want %v", got, want)
	}
}

// read returns all messages of a partition.
func (s *stack) read(path string, partition int64) []ydb.Message {
	s.t.Helper()
	r, err := ydb.OpenReader(s.t.Context(), s.conn.Topics(), ydb.ReadRequest{Path: path, Partition: partition, Credit: 1 << 20})
	testcheck.Must(s.t, err)
	defer r.Close()
	_, end := r.Bounds()
	var all []ydb.Message
	for int64(len(all)) < end {
		messages, cost, err := r.Read()
		testcheck.Must(s.t, err)
		all = append(all, messages...)
		r.Grant(cost)
	}
	return all
}

// A response ends before the message that would make it too large. With SkipOversized, a message that is
// too large for any response neither blocks later ones nor reappears.
func TestResponsesAreBounded(t *testing.T) {
	testsize.Long(t)
	for _, fifo := range []bool{false, true} {
		bubble(t, 1, func(t *testing.T, s *stack) {
			s.put(topic, 0, "writer",
				text("a", kib), text("b", 30*kib), text("c", 30*kib), gzipped(40*kib), // 54 KiB as base64
				gzipped(60*kib), text("d", 61*kib), text("e", kib))
			q := s.c.Queue(spec(fifo))
			var got []string
			for range 6 {
				messages := s.receive(q, 2*time.Second)
				got = append(got, letters(messages))
				s.delete(q, messages...)
			}
			if want := []string{"ab", "c", "#e", "", "", ""}; !slices.Equal(got, want) {
				t.Errorf("fifo %v: answers %q, want %q", fifo, got, want)
			}
			s.wantOversized(outcomes{"skipped": 2})
			testcheck.Elapse(2 * time.Second)
			if at := s.committed(topic, shared, 0); at != 7 {
				t.Errorf("committed to %d, want all 7", at)
			}
			s.restart()
			s.wantNone(s.c.Queue(spec(fifo)), time.Minute)
		}, limited(true))
	}
}

// Several partitions fill one response together.
func TestResponsesAreBoundedAcrossPartitions(t *testing.T) {
	bubble(t, 3, func(t *testing.T, s *stack) {
		for p := range int64(3) {
			s.put(topic, p, "", text("a", 20*kib), text("b", 20*kib))
		}
		q := s.standard()
		s.wantCounts(q, 6, 0, 0)
		total := 0
		for total < 6 {
			got := s.receive(q, time.Second)
			if len(got) == 0 || len(got) > 2 {
				t.Fatalf("%d messages of 24 KiB in an answer of 64 KiB", len(got))
			}
			total += len(got)
		}
	}, limited(true))
}

// With a redrive policy, an oversized message is moved exactly once despite failures. The dead-letter
// queue holds it, even if its own policy leads back to the source.
func TestOversizedDeadLetters(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		const dead = "/local/dead"
		s.createTopic(dead, 1)
		pool, err := partition.New(partition.Options{Topics: s.conn.Topics()})
		testcheck.Must(s.t, err)
		defer func() { testcheck.Must(s.t, pool.Close(context.Background())) }()
		s.closeConsumer(s.c)
		s.options.Writers = pool
		s.options.Registerer = prometheus.NewRegistry()
		s.c = s.another("moving")
		source := spec(false)
		source.Settings.MaxReceiveCount = 5
		source.Settings.DeadLetterTopic, source.Settings.DeadLetterConsumer = dead, shared
		back := source
		back.Topic, back.Incarnation = dead, 8
		back.Settings.DeadLetterTopic = topic

		s.put(topic, 0, "writer", text("a", kib), gzipped(60*kib), text("b", kib))
		release := s.control.HoldAcks(dead)
		if got := letters(s.receive(s.c.Queue(source), time.Second)); got != "ab" {
			t.Errorf("received %q, want ab", got)
		}
		testcheck.Elapse(time.Second)
		s.wantOversized(outcomes{"dead_letter": 1})
		s.restart() // the write is stored but was not acknowledged
		release()
		s.c.Queue(source)
		testcheck.Elapse(time.Second) // the move counts until the new owner has finished it
		s.wantCounts(s.c.Queue(source), 0, 2, 0)
		testcheck.Elapse(time.Minute)
		s.wantCounts(s.c.Queue(back), 1, 0, 0)
		s.wantNone(s.c.Queue(back), time.Minute)
		s.wantCounts(s.c.Queue(back), 0, 1, 0)
		s.wantOversized(outcomes{"held": 1})
		got := s.read(dead, 0)
		if len(got) != 1 || len(got[0].Data) != 60*kib {
			t.Errorf("%d messages in the dead-letter topic, want the one", len(got))
		}
		if n := len(s.read(topic, 0)); n != 3 {
			t.Errorf("%d messages in the topic, want the 3 that were written", n)
		}
	}, limited(false))
}

// A long queue of large messages is only partly read ahead.
func TestLargeMessagesAhead(t *testing.T) {
	testsize.Large(t)
	bubble(t, 1, func(t *testing.T, s *stack) {
		const size, count = 1 << 20, 100
		s.put(topic, 0, "", slices.Repeat([]codec.Record{text("a", size)}, count)...)
		var read atomic.Int64
		s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if m, ok := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer); ok {
				read.Add(m.GetReadResponse().GetBytesSize())
			}
			return topicd.Fault{}
		})
		q := s.standard()
		s.wantCounts(q, count, 0, 0)
		testcheck.Elapse(time.Minute)
		if n := read.Load(); n < 30*size || n > 80*size {
			t.Errorf("%d MiB were read before anybody asked, want 32 to 64", n>>20)
		}
		for total := 0; total < count; {
			got := s.receive(q, time.Second)
			if len(got) == 0 {
				t.Fatalf("%d messages came, want %d", total, count)
			}
			total += len(got)
			s.c.Free(got)
		}
	})
}
