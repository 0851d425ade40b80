package store

import (
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// BenchmarkAppend writes 1 KiB messages from 64 writers, each waiting for the sync of its request, to 100
// partitions on the real disk. It reports the CPU time and the write amplification of the process.
func BenchmarkAppend(b *testing.B) {
	for _, per := range []int{1, 10} {
		b.Run(fmt.Sprintf("batch=%d", per), func(b *testing.B) {
			s := mustOpen(b, Options{Dir: b.TempDir()})
			defer func() { _ = s.Close() }()
			parts := make([]*testPartition, 100)
			for i := range parts {
				parts[i] = &testPartition{topic: 1, id: uint32(i)}
			}
			data := make([]byte, 1024)
			for i := range data {
				data[i] = byte(i * 7)
			}
			var next atomic.Int64
			b.SetBytes(int64(1024 * per))
			b.SetParallelism(32) // times two cores
			cpu, written := processorTime(b), ioCounter(b, "write_bytes")
			b.ResetTimer()
			b.RunParallel(func(pb *testing.PB) {
				for pb.Next() {
					n := next.Add(1)
					msgs := make([]*Message, per)
					for i := range msgs {
						msgs[i] = &Message{SeqNo: n*int64(per) + int64(i) + 1, WrittenMs: n, Codec: 1, Data: data, Producer: "producer"}
					}
					if err := newPutOp(parts[n%100], msgs...).run(b.Context(), s); err != nil {
						b.Error(err)
						return
					}
				}
			})
			messages := float64(b.N * per)
			b.ReportMetric(messages/b.Elapsed().Seconds(), "msg/s")
			b.ReportMetric(float64((processorTime(b)-cpu).Nanoseconds())/1e3/messages, "cpu-us/msg")
			b.ReportMetric(float64(ioCounter(b, "write_bytes")-written)/1024/messages, "written/byte")
		})
	}
}

func processorTime(b *testing.B) time.Duration {
	b.Helper()
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// ioCounter returns a counter of /proc/self/io, or 0 if the system has no such file.
func ioCounter(b *testing.B, name string) (n int64) {
	b.Helper()
	stat, err := os.ReadFile("/proc/self/io")
	if err != nil {
		return 0
	}
	_, rest, _ := strings.Cut(string(stat), "\n"+name+": ")
	if _, err := fmt.Sscan(rest, &n); err != nil {
		b.Fatal(err)
	}
	return n
}

// BenchmarkOpenWithFullLog opens a store with 24 MiB of 1 KiB messages in its write-ahead log.
func BenchmarkOpenWithFullLog(b *testing.B) {
	for b.Loop() {
		b.StopTimer()
		o := Options{Dir: b.TempDir()}
		s, p := mustOpen(b, o), &testPartition{topic: 1}
		for range 7 { // memtables start small and double with each flush
			if err := s.db.Flush(); err != nil {
				b.Fatal(err)
			}
		}
		for range 240 {
			msgs := make([]*Message, 100)
			for i := range msgs {
				msgs[i] = &Message{Data: make([]byte, 1024)}
			}
			if err := newPutOp(p, msgs...).run(b.Context(), s); err != nil {
				b.Fatal(err)
			}
		}
		if err := s.Close(); err != nil {
			b.Fatal(err)
		}
		cpu := processorTime(b)
		b.StartTimer()
		s = mustOpen(b, o)
		b.StopTimer()
		b.ReportMetric(float64(processorTime(b)-cpu)/float64(time.Millisecond), "cpu-ms/op")
		if err := s.Close(); err != nil {
			b.Fatal(err)
		}
		b.StartTimer()
	}
}
