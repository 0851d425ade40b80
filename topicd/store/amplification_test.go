package store

import (
	"flag"
	"fmt"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
)

var loadMiB = flag.Int64("load-mib", 256, "MiB of 1 KiB messages that BenchmarkAmplification writes; other sizes are scaled")

// BenchmarkAmplification writes batches of ten messages to the partitions in turn, on the real disk. It reports:
//
//   - written/byte: the bytes of all write calls of the process (logs, tables, blob files, MANIFEST) per byte of
//     message data. The load pauses until flushes and compactions have finished, so the result does not depend on
//     the speed of the machine.
//   - disk/live: the size of the tables and blob files at the end, per byte of retained message data.
//   - write-us/msg and read-us/msg: the CPU time to write a message, and to read a retained one afterwards.
//
// A backlog is never deleted. With consumers, offsets are committed and retention keeps the last eighth of the
// load. A stuck consumer also keeps all of the first partition.
func BenchmarkAmplification(b *testing.B) {
	for _, l := range []load{
		{partitions: 1, size: 100, mode: "backlog"},
		{partitions: 1, size: 1 << 10, mode: "backlog"},
		{partitions: 100, size: 100, mode: "backlog"},
		{partitions: 100, size: 100, mode: "consumers"},
		{partitions: 100, size: 1 << 10, mode: "backlog"},
		{partitions: 100, size: 1 << 10, mode: "consumers"},
		{partitions: 100, size: 1 << 10, mode: "stuck"},
		{partitions: 100, size: 64 << 10, mode: "backlog"},
		{partitions: 100, size: 64 << 10, mode: "consumers"},
		{partitions: 5000, size: 1 << 10, mode: "backlog"},
	} {
		b.Run(fmt.Sprintf("partitions=%d/size=%d/%s", l.partitions, l.size, l.mode), func(b *testing.B) {
			for b.Loop() {
				l.measure(b)
			}
		})
	}
}

// load writes to one partition in each of several topics.
type load struct {
	partitions, size int64
	mode             string
}

func (l load) measure(b *testing.B) {
	b.Helper()
	s := mustOpen(b, Options{Dir: b.TempDir()})
	defer func() { _ = s.Close() }()
	total := *loadMiB << 20
	if l.size < 1<<10 {
		total /= 4 // small messages take much longer
	}
	cpu, written := processorTime(b), ioCounter(b, "wchar")
	states := l.write(b, s, total)
	var sent, live int64
	for _, st := range states {
		sent, live = sent+st.End, live+st.End-st.Start
	}
	b.ReportMetric(float64(ioCounter(b, "wchar")-written)/float64(sent*l.size), "written/byte")
	b.ReportMetric(float64((processorTime(b)-cpu).Microseconds())/float64(sent), "write-us/msg")
	b.ReportMetric(float64(s.storedBytes())/float64(live*l.size), "disk/live")

	cpu = processorTime(b)
	var report Report
	for topic, st := range states {
		if err := s.readAll(b.Context(), uint64(topic), 0, st, &report); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64((processorTime(b)-cpu).Microseconds())/float64(report.Messages), "read-us/msg")
	if testing.Verbose() {
		b.Log(s.db.Metrics())
	}
}

// write writes total bytes of message data, and returns the states of the partitions.
func (l load) write(b *testing.B, s *Store, total int64) []State {
	b.Helper()
	const (
		perRequest = 10
		steps      = 64 // retention runs after each
	)
	states, reclaimer := make([]State, l.partitions), s.NewReclaimer()
	data, request := make([]byte, l.size), perRequest*l.size
	perCommit := max(1, min(10, 1<<20/request))
	var requests int64
	for step := range int64(steps) {
		for requests*request < total*(step+1)/steps {
			apply(b, s, func(batch *Batch) {
				for range perCommit {
					topic := requests % l.partitions
					l.append(batch, uint64(topic), &states[topic], perRequest, data)
					requests++
				}
			})
		}
		if l.mode != "backlog" {
			l.retain(b, s, reclaimer, states, total/8/l.partitions/l.size)
		}
		testcheck.Eventually(b, 10*time.Minute, "flushes and compactions end", func() bool {
			m := s.db.Metrics()
			return m.Flush.NumInProgress+m.Compact.NumInProgress == 0 && !reclaimer.running.Load()
		})
	}
	return states
}

// append writes what the topic server writes for a request of n messages.
func (l load) append(b *Batch, topic uint64, st *State, n int, data []byte) {
	const producer, ms = "0123456789abcdef", 1_700_000_000_000
	before := st.Bytes
	for range n {
		b.PutMessage(topic, 0, &Message{Offset: st.End, SeqNo: st.End + 1, WrittenMs: ms, CreatedSec: ms / 1000, Codec: 1, Producer: producer, Data: data})
		st.End, st.Bytes = st.End+1, st.Bytes+l.size
	}
	if before>>20 != st.Bytes>>20 {
		b.PutMark(topic, 0, st.End, st.Bytes)
	}
	b.PutProducer(topic, 0, producer, Producer{SeqNo: st.End, WriteMs: ms})
	b.PutState(topic, 0, *st)
	if l.mode != "backlog" {
		b.PutCommit(topic, 0, "consumer", st.End)
	}
}

// retain deletes all but the last keep messages of each partition.
func (l load) retain(b *testing.B, s *Store, r *Reclaimer, states []State, keep int64) {
	b.Helper()
	apply(b, s, func(batch *Batch) {
		for topic := range states {
			st := &states[topic]
			if cut := st.End - keep; cut > st.Start && (topic > 0 || l.mode != "stuck") {
				batch.DeleteMessages(uint64(topic), 0, st.Start, cut, (cut-st.Start)*l.size)
				r.DeletedMessages(uint64(topic), 0, st.Start, cut, (cut-st.Start)*l.size)
				st.Start = cut
			}
		}
	})
	r.Step()
}
