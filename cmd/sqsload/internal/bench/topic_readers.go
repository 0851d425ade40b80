package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/internal/topic"
	"sqsgate/cmd/sqsload/load"
	"sqsgate/cmd/sqsload/process"
	"sqsgate/cmd/sqsload/report"
	"sqsgate/internal/retry"
)

const (
	readersPrefix  = "topic-reader/"
	readerConsumer = "benchmark"
	readerTimeout  = 5 * time.Minute
	// A backlog has readerMessages messages or readerBytes bytes, whichever is less, before --backlog-scale.
	readerMessages, readerBytes = 200_000, 128 << 20
)

// readerKind is one of the readers that the benchmark compares.
type readerKind struct {
	name string
	read topic.ReadFunc
	runs *[]report.TopicRun
}

func readerKinds(row *report.TopicReaders) []readerKind {
	sdk := readerKind{"sdk", (*topic.Connection).ReadWithSDK, &row.SDK}
	if row.HandlerMS > 0 {
		return []readerKind{{"Consume", (*topic.Connection).ReadInParallel, &row.Library}, sdk}
	}
	return []readerKind{{"Batches", (*topic.Connection).ReadBatches, &row.Library}, {"Messages", (*topic.Connection).ReadMessages, &row.OneByOne}, sdk}
}

func readerWorkloads() (rows []report.TopicReaders) {
	for _, latency := range []int{0, 20} {
		for _, size := range []int{200, 5 << 10, 200 << 10} {
			for _, codec := range []string{"raw", "zstd"} {
				for _, partitions := range []int{1, 32} {
					rows = append(rows, report.TopicReaders{LatencyMS: latency, BodyBytes: size, Codec: codec, Partitions: partitions})
				}
			}
		}
		rows = append(rows, report.TopicReaders{LatencyMS: latency, BodyBytes: 200, Codec: "raw", Partitions: 8, HandlerMS: 10})
	}
	return rows
}

// checkReadersSelection rejects a value of --only that selects no workload.
func checkReadersSelection(only string) error {
	var names []string
	for _, row := range readerWorkloads() {
		names = append(names, row.Name())
	}
	return checkWorkloadSelection(only, readersPrefix, names)
}

// topicReaders compares the reader of package topicclient with the SDK's batch reader.
func (c *Command) topicReaders(ctx context.Context, _ *cli.Streams, b *report.Bench) error {
	for _, row := range readerWorkloads() {
		if !c.wantsRow(readersPrefix, row.Name()) {
			continue
		}
		err := c.Observe(ctx, func(server *process.Server, topics *topic.Connection) error {
			if err := createEventQueue(server, row.Partitions); err != nil {
				return err
			}
			return c.compareReaders(ctx, topics, &row)
		}, cli.QuotaOff, latencyFlag(time.Duration(row.LatencyMS)*time.Millisecond))
		if err != nil {
			return fmt.Errorf("%s: %w", row.Name(), err)
		}
		b.TopicReaders = append(b.TopicReaders, row)
	}
	return nil
}

// compareReaders writes a backlog, and lets the readers take turns with it.
func (c *Command) compareReaders(ctx context.Context, topics *topic.Connection, row *report.TopicReaders) error {
	count := max(1, int64(c.BacklogScale*float64(min(readerMessages, readerBytes/row.BodyBytes))))
	if err := writeEvents(ctx, topics, row, count); err != nil {
		return err
	}
	measure := func(kind readerKind) error {
		return topics.WithConsumer(ctx, writerQueue, readerConsumer, func() error { return c.measureReader(ctx, topics, row, kind, count) })
	}
	for range c.Repeat {
		for _, kind := range readerKinds(row) {
			if err := measure(kind); err != nil {
				return fmt.Errorf("%s: %w", kind.name, err)
			}
		}
	}
	if c.Profiles == "" {
		return nil
	}
	for _, kind := range readerKinds(row) {
		kind.runs = new([]report.TopicRun) // This run does not count.
		if err := c.profileClient(kind.name+"-"+row.Name(), func() error { return measure(kind) }); err != nil {
			return err
		}
	}
	return nil
}

func writeEvents(ctx context.Context, topics *topic.Connection, row *report.TopicReaders, count int64) error {
	ctx, cancel := context.WithTimeout(ctx, readerTimeout)
	defer cancel()
	w, err := topics.AsyncWriter(ctx, writerQueue, row.Codec)
	if err != nil {
		return err
	}
	body := eventText(row.BodyBytes)
	for i := int64(0); i < count && err == nil; i++ {
		err = w.Write(ctx, []load.TopicMessage{{Body: body, Group: "customer-" + strconv.FormatInt(i%writerGroups, 10)}})
	}
	return errors.Join(err, w.Close(ctx))
}

// measureReader reads the backlog, from opening the reader to the last message. With a slow handler, it stops after a
// quarter of --duration.
func (c *Command) measureReader(ctx context.Context, topics *topic.Connection, row *report.TopicReaders, kind readerKind, count int64) error {
	limit := readerTimeout
	if row.HandlerMS > 0 {
		limit = c.Duration / 4
	}
	runtime.GC()                             // The previous reader's garbage must not count.
	cpuBefore, _ := process.CPU(os.Getpid()) // 0 without /proc, which the table shows
	began := time.Now()
	reading, stop := context.WithTimeout(ctx, limit)
	defer stop()

	var handled atomic.Int64
	took := limit
	err := kind.read(topics, reading, writerQueue, readerConsumer, func() {
		if row.HandlerMS > 0 && !retry.Wait(reading, time.Duration(row.HandlerMS)*time.Millisecond, nil) {
			return
		}
		if handled.Add(1) == count {
			took = time.Since(began)
			stop()
		}
	})
	if err := errors.Join(err, ctx.Err()); err != nil {
		return err
	}
	if row.HandlerMS == 0 && handled.Load() != count {
		return fmt.Errorf("got %d of %d messages", handled.Load(), count)
	}

	cpuAfter, _ := process.CPU(os.Getpid())
	n := float64(handled.Load())
	*kind.runs = append(*kind.runs, report.TopicRun{PerSecond: n / took.Seconds(), ClientMicros: float64((cpuAfter - cpuBefore).Microseconds()) / max(1, n)})
	return nil
}

// selectsWorkload reports whether a value of --only selects a workload of the benchmark with the given prefix.
func selectsWorkload(only, prefix, name string) bool {
	return only+"/" == prefix || (strings.HasPrefix(only, prefix) && strings.HasPrefix(prefix+name, only))
}

func (c *Command) wantsRow(prefix, name string) bool {
	return len(c.Only) == 0 || slices.ContainsFunc(c.Only, func(only string) bool { return selectsWorkload(only, prefix, name) })
}

func checkWorkloadSelection(only, prefix string, names []string) error {
	if slices.ContainsFunc(names, func(name string) bool { return selectsWorkload(only, prefix, name) }) {
		return nil
	}
	return cli.Usage(fmt.Errorf("--only: %q selects no workload; want %s%s", only, prefix, strings.Join(names, ", "+prefix)))
}
