//go:build unix

package topicclient_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicwriter"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

// serverVariable makes a benchmark serve as a topic server with the given latency, so that the process that is measured has
// only the client.
const serverVariable = "TOPICCLIENT_BENCH_SERVER"

func serveUntilInputEnds(b *testing.B, latency time.Duration) {
	_, err := fmt.Fprintln(os.Stderr, testserver.Start(b, topicd.Options{Latency: latency}).Listen())
	testcheck.Must(b, err)
	_, err = io.Copy(io.Discard, os.Stdin)
	testcheck.Must(b, err)
}

// inEachSetting runs a benchmark on a new topic of 1 and of 32 partitions, whose server is 0 and 20 ms away.
func inEachSetting(b *testing.B, run func(b *testing.B, db *ydb.Driver)) {
	if latency, err := time.ParseDuration(os.Getenv(serverVariable)); err == nil {
		serveUntilInputEnds(b, latency)
		return
	}
	for _, partitions := range []int64{1, 32} {
		for _, latency := range []time.Duration{0, 20 * time.Millisecond} {
			b.Run(fmt.Sprintf("partitions=%d/latency=%v", partitions, latency), func(b *testing.B) {
				db := startServerProcess(b, latency)
				testcheck.Must(b, db.Topic().Create(b.Context(), eventsTopic,
					topicoptions.CreateWithMinActivePartitions(partitions),
					topicoptions.CreateWithMaxActivePartitions(partitions),
					topicoptions.CreateWithAutoPartitioningSettings(topictypes.AutoPartitioningSettings{AutoPartitioningStrategy: topictypes.AutoPartitioningStrategyScaleUp}),
					topicoptions.CreateWithPartitionWriteSpeedBytesPerSecond(50<<20),
					topicoptions.CreateWithPartitionWriteBurstBytes(50<<20),
				))
				run(b, db)
			})
		}
	}
}

func startServerProcess(b *testing.B, latency time.Duration) *ydb.Driver {
	server := exec.Command(os.Args[0], "-test.run=^$", "-test.bench=^BenchmarkWriter$", "-test.benchtime=1x")
	server.Env = append(os.Environ(), serverVariable+"="+latency.String())
	input, err := server.StdinPipe()
	testcheck.Must(b, err)
	output, err := server.StderrPipe()
	testcheck.Must(b, err)
	testcheck.Must(b, server.Start())
	b.Cleanup(func() {
		testcheck.Must(b, input.Close())
		testcheck.Must(b, server.Wait())
	})

	var address string
	_, err = fmt.Fscanln(output, &address)
	testcheck.Must(b, err)
	db, err := ydb.Open(b.Context(), "grpc://"+address+"/local", topicclient.DriverOptions())
	testcheck.Must(b, err)
	b.Cleanup(func() { testcheck.Must(b, db.Close(context.WithoutCancel(b.Context()))) })
	return db
}

// compareCPU lets the library and the SDK take turns at a job of count messages. It reports the client's CPU time for a
// message, and the library's messages per CPU second as a multiple of the SDK's.
func compareCPU(b *testing.B, count int, library, sdk func()) {
	cpuTime := func() time.Duration {
		runtime.GC() // Each side pays for its own garbage.
		var usage syscall.Rusage
		testcheck.Must(b, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	var used [2]time.Duration
	for b.Loop() {
		for i, job := range []func(){library, sdk} {
			before := cpuTime()
			job()
			used[i] += cpuTime() - before
		}
	}
	b.ReportMetric(float64(used[0])/float64(count*b.N), "cpu-ns/msg")
	b.ReportMetric(float64(used[1])/float64(count*b.N), "sdk-cpu-ns/msg")
	b.ReportMetric(float64(used[1])/float64(used[0]), "x-sdk")
}

// benchMessages returns messages in 1,024 groups, whose bodies are text that zstd reduces to about a quarter.
func benchMessages(count, size int) []topicclient.Message {
	random := rand.New(rand.NewPCG(1, 1))
	messages := make([]topicclient.Message, count)
	for i := range messages {
		var body []byte
		for len(body) < size {
			body = fmt.Appendf(body, `{"item":%d,"status":"paid"},`, random.Int32())
		}
		messages[i] = topicclient.Message{GroupID: fmt.Sprint("customer-", i%1024), Body: body[:size]}
	}
	return messages
}

// BenchmarkReader reads and commits a backlog with Batches, and with the SDK's batch reader and io.ReadAll. The SDK's side does
// less: it leaves the attributes packed. It gets its zstd decoder from ReaderDecoders.
func BenchmarkReader(b *testing.B) {
	for _, c := range []struct {
		name                    string
		count, size, attributes int
		compression             topicclient.Compression
	}{
		{"200B", 200_000, 200, 0, topicclient.Uncompressed},
		{"200B-attributes", 200_000, 200, 3, topicclient.Uncompressed},
		{"5KiB-zstd", 20_000, 5 << 10, 0, topicclient.Zstd},
	} {
		b.Run(c.name, func(b *testing.B) {
			messages := benchMessages(1000, c.size)
			for i := range messages {
				messages[i].Attributes = map[string]string{}
				for n := range c.attributes {
					messages[i].Attributes[fmt.Sprint("header-", n)] = fmt.Sprintf("value-%04d", i+n)
				}
			}
			inEachSetting(b, func(b *testing.B, db *ydb.Driver) {
				w, err := topicclient.OpenWriter(b.Context(), topicclient.WriterOptions{Driver: db, Topic: eventsTopic, Compression: c.compression})
				testcheck.Must(b, err)
				for i := range c.count {
					testcheck.Must(b, w.WriteAsync(b.Context(), messages[i%len(messages)], nil))
				}
				testcheck.Must(b, w.Close(b.Context()))
				compareCPU(b, c.count, func() { readWithLibrary(b, db, c.count) }, func() { readWithSDK(b, db, c.count) })
			})
		})
	}
}

func addConsumer(b *testing.B, db *ydb.Driver) (name string, drop func()) {
	name = fmt.Sprint("bench-", rand.Uint32())
	testcheck.Must(b, db.Topic().Alter(b.Context(), eventsTopic, topicoptions.AlterWithAddConsumers(topictypes.Consumer{Name: name})))
	return name, func() {
		testcheck.Must(b, db.Topic().Alter(b.Context(), eventsTopic, topicoptions.AlterWithDropConsumers(name)))
	}
}

func readWithLibrary(b *testing.B, db *ydb.Driver, count int) {
	name, drop := addConsumer(b, db)
	defer drop()
	r, err := topicclient.OpenReader(b.Context(), topicclient.ReaderOptions{Driver: db, Topic: eventsTopic, Consumer: name})
	testcheck.Must(b, err)
	for batch, err := range r.Batches(b.Context(), topicclient.BatchOptions{}) {
		testcheck.Must(b, err)
		count -= len(batch)
		if count == 0 {
			break
		}
	}
	testcheck.Must(b, r.Close(b.Context()))
}

func readWithSDK(b *testing.B, db *ydb.Driver, count int) {
	name, drop := addConsumer(b, db)
	defer drop()
	r, err := db.Topic().StartReader(name, topicoptions.ReadTopic(eventsTopic), topicclient.ReaderDecoders())
	testcheck.Must(b, err)
	for count > 0 {
		batch, err := r.ReadMessagesBatch(b.Context())
		testcheck.Must(b, err)
		for _, m := range batch.Messages {
			if _, err := io.ReadAll(m); err != nil {
				b.Fatal(err)
			}
		}
		testcheck.Must(b, r.Commit(b.Context(), batch))
		count -= len(batch.Messages)
	}
	testcheck.Must(b, r.Close(b.Context()))
}

// BenchmarkWriter writes uncompressed messages of 200 bytes in acknowledged calls of 1,000, with Write and with the SDK's
// writer for several partitions.
func BenchmarkWriter(b *testing.B) {
	const calls = 20
	messages := benchMessages(1000, 200)
	inEachSetting(b, func(b *testing.B, db *ydb.Driver) {
		library, err := topicclient.OpenWriter(b.Context(), topicclient.WriterOptions{Driver: db, Topic: eventsTopic})
		testcheck.Must(b, err)
		sdk, err := db.Topic().StartWriter(eventsTopic, topicoptions.WithWriterCodec(topictypes.CodecRaw), topicoptions.WithWriterWaitServerAck(true),
			topicoptions.WithWriteToManyPartitions(topicoptions.WithWriterPartitionByKey(topicoptions.BoundPartitionChooser())))
		testcheck.Must(b, err)

		compareCPU(b, calls*len(messages), func() {
			for range calls {
				testcheck.Must(b, library.Write(b.Context(), messages...))
			}
		}, func() {
			for range calls {
				converted := make([]topicwriter.Message, len(messages))
				for i, m := range messages {
					converted[i] = topicwriter.Message{Key: m.GroupID, Data: bytes.NewReader(m.Body), Metadata: map[string][]byte{"__key": []byte(m.GroupID)}}
				}
				testcheck.Must(b, sdk.Write(b.Context(), converted...))
			}
		})
		testcheck.Must(b, library.Close(b.Context()))
		testcheck.Must(b, sdk.Close(b.Context()))
	})
}
