package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime/pprof"
	"strconv"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/internal/topic"
	"sqsgate/cmd/sqsload/load"
	"sqsgate/cmd/sqsload/process"
	"sqsgate/cmd/sqsload/report"
	"sqsgate/cmd/sqsload/sqs"
)

const (
	writersPrefix    = "topic-writer/"
	writerQueue      = "events.fifo"
	writerPartitions = 4
	writerSpeed      = 1 << 20 // bytes per second and partition
	writerGroups     = 10_000
	writerTimeout    = time.Minute
)

// writerKind is one of the writers that the benchmark compares.
type writerKind struct {
	name string
	open func(c *topic.Connection, ctx context.Context, queue, codec string) (load.TopicWriter, error)
	runs *[]report.TopicRun
}

func writerKinds(row *report.TopicWriters) []writerKind {
	library := writerKind{"topicclient", (*topic.Connection).Writer, &row.Library}
	sdk := writerKind{"sdk", nil, &row.SDK}
	switch row.Mode {
	case report.WriterOrdered:
		library.open = (*topic.Connection).AsyncWriter
		sdk.open = (*topic.Connection).DefaultWriter
	case report.WriterAcked:
		sdk.open = (*topic.Connection).AckedWriter
	case report.WriterKeyed:
		sdk.open = (*topic.Connection).KeyedWriter
	}
	return []writerKind{library, sdk}
}

// checkWritersSelection rejects a value of --only that selects no workload.
func (c *Command) checkWritersSelection(only string) error {
	var names []string
	for _, row := range c.writerWorkloads() {
		names = append(names, row.Name())
	}
	return checkWorkloadSelection(only, writersPrefix, names)
}

// topicWriters compares the writer of package topicclient with the SDK's writers.
func (c *Command) topicWriters(ctx context.Context, _ *cli.Streams, b *report.Bench) error {
	for _, row := range c.writerWorkloads() {
		if !c.wantsRow(writersPrefix, row.Name()) {
			continue
		}
		if err := c.compareWriters(ctx, &row); err != nil {
			return err
		}
		b.TopicWriters = append(b.TopicWriters, row)

		if err := c.profileWriters(ctx, &row); err != nil {
			return err
		}
	}
	return nil
}

func (c *Command) writerWorkloads() (rows []report.TopicWriters) {
	const distant = 5 // ms
	callers := cmp.Or(c.Connections, 64)
	for _, size := range []int{100, 5 << 10} {
		rows = append(rows, report.TopicWriters{Mode: report.WriterOrdered, LatencyMS: distant, BodyBytes: size, Codec: "raw", Callers: 1, PerCall: 1})
	}

	for _, latency := range []int{0, distant} {
		for _, size := range []int{100, 5 << 10, 100 << 10} {
			for _, codec := range []string{"raw", "zstd"} {
				rows = append(rows,
					report.TopicWriters{Mode: report.WriterAcked, LatencyMS: latency, BodyBytes: size, Codec: codec, Callers: 1, PerCall: 1},
					report.TopicWriters{Mode: report.WriterAcked, LatencyMS: latency, BodyBytes: size, Codec: codec, Callers: callers, PerCall: 1},
				)
			}
		}
	}

	for _, size := range []int{1 << 10, 200 << 10} {
		for _, codec := range []string{"raw", "zstd"} {
			rows = append(rows,
				report.TopicWriters{Mode: report.WriterKeyed, BodyBytes: size, Codec: codec, Callers: callers, PerCall: 1},
				report.TopicWriters{Mode: report.WriterKeyed, BodyBytes: size, Codec: codec, Callers: 1, PerCall: 100},
			)
		}
		rows = append(rows, report.TopicWriters{Mode: report.WriterKeyed, BodyBytes: size, Codec: "raw", Callers: callers, PerCall: 1, Quota: writerPartitions * writerSpeed})
	}
	return rows
}

// compareWriters lets the writers take turns, so that a change in the machine's speed affects both.
func (c *Command) compareWriters(ctx context.Context, row *report.TopicWriters) error {
	for range c.Repeat {
		for _, kind := range writerKinds(row) {
			run, err := c.measureWriter(ctx, row, kind)
			if err != nil {
				return fmt.Errorf("%s writer: %w", kind.name, err)
			}
			*kind.runs = append(*kind.runs, run)
		}
	}
	return nil
}

// profileWriters takes this process's CPU profile during one more run of each writer, if --profiles is set.
func (c *Command) profileWriters(ctx context.Context, row *report.TopicWriters) error {
	if c.Profiles == "" || row.Quota > 0 { // Under a quota, the writers mostly wait.
		return nil
	}
	for _, kind := range writerKinds(row) {
		err := c.profileClient(kind.name+"-"+row.Name(), func() error {
			_, err := c.measureWriter(ctx, row, kind)
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// profileClient takes this process's CPU profile during a run.
func (c *Command) profileClient(name string, run func() error) error {
	file, err := os.Create(filepath.Join(c.Profiles, name+".cpu.pprof"))
	if err != nil {
		return err
	}
	if err = pprof.StartCPUProfile(file); err == nil {
		err = run()
		pprof.StopCPUProfile()
	}
	return errors.Join(err, file.Close())
}

// measureWriter runs one writer on a new server.
func (c *Command) measureWriter(ctx context.Context, row *report.TopicWriters, kind writerKind) (run report.TopicRun, err error) {
	quota, warmup := cli.QuotaOff, c.Warmup/4
	if row.Quota > 0 {
		quota = quotaEnforced
		warmup = c.Warmup // It must use up the quota's burst.
	}

	err = c.Observe(ctx, func(server *process.Server, topics *topic.Connection) error {
		if err := createWriterQueue(server, row.Mode); err != nil {
			return err
		}
		w, err := kind.open(topics, ctx, writerQueue, row.Codec)
		if err != nil {
			return err
		}

		body := eventText(row.BodyBytes)
		if _, err = writeFor(ctx, w, row, body, warmup); err == nil {
			run, err = writeFor(ctx, w, row, body, c.Duration/4)
		}
		closing, cancel := context.WithTimeout(ctx, writerTimeout)
		defer cancel()
		return errors.Join(err, w.Close(closing))
	}, quota, latencyFlag(time.Duration(row.LatencyMS)*time.Millisecond))
	return run, err
}

func createWriterQueue(server *process.Server, mode report.WriterMode) error {
	partitions := 1
	if mode == report.WriterKeyed {
		partitions = writerPartitions
	}
	return createEventQueue(server, partitions)
}

func createEventQueue(server *process.Server, partitions int) error {
	endpoint, err := sqs.ParseEndpoint(server.Endpoint(), false)
	if err != nil {
		return err
	}
	conn := sqs.NewConn(endpoint, writerTimeout, nil)
	_, err = conn.CreateQueue(writerQueue, map[string]string{
		"FifoQueue":                   "true",
		"YdbMinActivePartitions":      strconv.Itoa(partitions),
		"YdbMaxActivePartitions":      strconv.Itoa(partitions),
		"YdbPartitionWriteSpeedBytes": strconv.Itoa(writerSpeed),
	})
	return errors.Join(err, conn.Close())
}

// writeFor starts calls for the given time, and measures until the last one is acknowledged.
func writeFor(ctx context.Context, w load.TopicWriter, row *report.TopicWriters, body []byte, d time.Duration) (report.TopicRun, error) {
	ctx, cancel := context.WithTimeout(ctx, d+writerTimeout)
	defer cancel()
	callers, calling := errgroup.WithContext(ctx)
	var written atomic.Int64
	cpuBefore, _ := process.CPU(os.Getpid()) // 0 without /proc, which the table shows
	began := time.Now()

	for range row.Callers {
		callers.Go(func() error {
			messages := make([]load.TopicMessage, row.PerCall)
			for time.Since(began) < d {
				for i := range messages {
					messages[i] = load.TopicMessage{Body: body, Group: "customer-" + strconv.Itoa(rand.IntN(writerGroups))}
				}
				if err := w.Write(calling, messages); err != nil {
					return err
				}
				written.Add(int64(len(messages)))
			}
			return nil
		})
	}
	err := callers.Wait()
	if buffered, ok := w.(topic.Flusher); ok && err == nil {
		err = buffered.Flush(ctx)
	}

	cpuAfter, _ := process.CPU(os.Getpid())
	count := float64(written.Load())
	return report.TopicRun{
		PerSecond:    count / time.Since(began).Seconds(),
		ClientMicros: float64((cpuAfter - cpuBefore).Microseconds()) / max(1, count),
	}, err
}
