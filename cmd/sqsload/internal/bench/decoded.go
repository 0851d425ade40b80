package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"golang.org/x/sync/errgroup"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/internal/topic"
	"sqsgate/cmd/sqsload/process"
	"sqsgate/cmd/sqsload/report"
	"sqsgate/cmd/sqsload/sqs"
	"sqsgate/internal/retry"
)

const (
	decodedQueue = "decoded"
	// decodedPatience is how long a drain may take for one call, or go without a message.
	decodedPatience = 30 * time.Second
)

// textBacklog is a queue full of copies of one text.
type textBacklog struct {
	text   []byte
	stored []byte // the text in the codec
	codec  Ydb_Topic.Codec
	count  int64
}

// decoded compares receives of zstd messages that the gateway decodes with receives of the same text stored raw.
func (c *Command) decoded(ctx context.Context, _ *cli.Streams, b *report.Bench) error {
	for _, size := range []struct{ bytes, count int }{{1 << 10, 300_000}, {200 << 10, 4000}} {
		row, err := c.compareDecoded(ctx, size.bytes, int64(float64(size.count)*c.BacklogScale))
		if sqs.Code(err) == "InvalidAttributeName" && len(c.Only) == 0 {
			return nil // The server cannot decode, and the other benchmarks still apply.
		}
		if err != nil {
			return err
		}
		b.Decoded = append(b.Decoded, row)
	}
	return nil
}

func (c *Command) compareDecoded(ctx context.Context, bodyBytes int, count int64) (row report.Decoded, err error) {
	encoder, err := zstd.NewWriter(nil)
	if err != nil {
		return row, err
	}
	text := eventText(bodyBytes)
	raw := textBacklog{text: text, stored: text, codec: Ydb_Topic.Codec_CODEC_RAW, count: count}
	compressed := textBacklog{text: text, stored: encoder.EncodeAll(text, nil), codec: Ydb_Topic.Codec_CODEC_ZSTD, count: count}

	row = report.Decoded{BodyBytes: bodyBytes, StoredBytes: len(compressed.stored)}
	var round report.DecodedRound
	for range c.Repeat {
		if round.Zstd, err = c.drainText(ctx, &compressed, 0); err != nil {
			return row, err
		}
		if round.Raw, err = c.drainText(ctx, &raw, 0); err != nil {
			return row, err
		}
		row.Rounds = append(row.Rounds, round)
	}
	if c.Profiles == "" {
		return row, nil
	}

	_, zstdErr := c.drainText(ctx, &compressed, max(1, int(float64(count)/round.Zstd.PerSecond)))
	_, rawErr := c.drainText(ctx, &raw, max(1, int(float64(count)/round.Raw.PerSecond)))
	return row, errors.Join(zstdErr, rawErr)
}

// eventText returns text that compresses about as well as JSON events. It needs no escaping in a response, because
// that work is the same for both backlogs, and would bring their rates closer together.
func eventText(size int) []byte {
	random := rand.New(rand.NewPCG(1, 1))
	var text []byte
	for len(text) < size {
		text = fmt.Appendf(text, "{event: order.updated, order: %d, customer: %08x, status: paid, currency: EUR, cents: %d}, ",
			random.IntN(1e9), random.Uint32(), random.IntN(1e5))
	}
	return text[:size]
}

// drainText writes a backlog to a new server, and measures its drain. It takes a CPU profile unless profileSeconds is 0.
func (c *Command) drainText(ctx context.Context, backlog *textBacklog, profileSeconds int) (result report.Drain, err error) {
	err = c.Observe(ctx, func(server *process.Server, topics *topic.Connection) error {
		endpoint, err := sqs.ParseEndpoint(server.Endpoint(), false)
		if err != nil {
			return err
		}
		queue, err := backlog.create(ctx, endpoint, topics)
		if err != nil {
			return err
		}

		group, ctx := errgroup.WithContext(ctx)
		if profileSeconds > 0 {
			file := filepath.Join(c.Profiles, backlog.name()+".cpu.pprof")
			group.Go(func() error { return server.Profile(ctx, "profile?seconds="+strconv.Itoa(profileSeconds), file) })
		}

		cpuBefore, _ := process.CPU(server.PID()) // 0 without /proc, which the table shows
		begin := time.Now()
		var left atomic.Int64
		left.Store(backlog.count)
		finish := func() {
			cpu, _ := process.CPU(server.PID())
			result.PerSecond = report.Rate(backlog.count, time.Since(begin))
			result.ServerMicros = float64((cpu - cpuBefore).Microseconds()) / float64(backlog.count)
		}
		for range c.Connections {
			group.Go(func() error { return backlog.receive(ctx, endpoint, queue, &left, finish) })
		}
		return group.Wait()
	}, cli.QuotaOff)
	return result, err
}

// name returns a name of the backlog that suits a file.
func (b *textBacklog) name() string {
	if b.codec == Ydb_Topic.Codec_CODEC_RAW {
		return fmt.Sprintf("decoded-%dKiB-raw", len(b.text)>>10)
	}
	return fmt.Sprintf("decoded-%dKiB-zstd", len(b.text)>>10)
}

// create creates and fills the queue. Only a compressed backlog gets YdbDecodeBodies.
func (b *textBacklog) create(ctx context.Context, endpoint sqs.Endpoint, topics *topic.Connection) (sqs.Queue, error) {
	conn := sqs.NewConn(endpoint, decodedPatience, nil)
	defer func() { _ = conn.Close() }() // no request is in flight

	attributes := map[string]string{"VisibilityTimeout": "3600", "YdbMaxActivePartitions": "1"}
	if b.codec != Ydb_Topic.Codec_CODEC_RAW {
		attributes["YdbDecodeBodies"] = "true"
	}
	queue, err := conn.CreateQueue(decodedQueue, attributes)
	if err != nil {
		return queue, err
	}
	return queue, topics.Fill(ctx, decodedQueue, 0, b.codec, b.stored, b.count)
}

// receive receives, verifies and deletes messages until none is left. It calls finish if it has deleted the last one.
func (b *textBacklog) receive(ctx context.Context, endpoint sqs.Endpoint, queue sqs.Queue, left *atomic.Int64, finish func()) error {
	conn := sqs.NewConn(endpoint, decodedPatience, nil)
	defer func() { _ = conn.Close() }() // no request is in flight

	var messages []sqs.Incoming
	lastLeft := left.Load()
	progressed := time.Now()
	for left.Load() > 0 && ctx.Err() == nil {
		if now := left.Load(); now < lastLeft {
			lastLeft = now
			progressed = time.Now()
		}
		if time.Since(progressed) > decodedPatience {
			return fmt.Errorf("%s: %d messages have not arrived", b.name(), lastLeft)
		}

		var err error
		messages, err = conn.Receive(queue, 10, time.Second, messages[:0])
		if failure, ok := errors.AsType[*sqs.Failure](err); ok && failure.Status == http.StatusServiceUnavailable {
			// Large decoded bodies can fill the server's memory for responses. An SDK retries too.
			retry.Wait(ctx, 10*time.Millisecond, nil)
			continue
		}
		if err != nil {
			return fmt.Errorf("%s: receiving: %w", b.name(), err)
		}
		if len(messages) == 0 {
			continue
		}

		if err := b.consume(conn, queue, messages); err != nil {
			return fmt.Errorf("%s: %w", b.name(), err)
		}
		if left.Add(-int64(len(messages))) == 0 {
			finish()
		}
	}
	return ctx.Err()
}

// consume verifies and deletes received messages.
func (b *textBacklog) consume(conn *sqs.Conn, queue sqs.Queue, messages []sqs.Incoming) error {
	for _, m := range messages {
		if !bytes.Equal(m.Body, b.text) {
			return fmt.Errorf("a body of %d bytes with the BodyEncoding %q is not the text that was written", len(m.Body), m.Encoding)
		}
	}

	rejected, err := conn.DeleteBatch(queue, messages)
	if err != nil {
		return fmt.Errorf("deleting: %w", err)
	}
	if len(rejected) > 0 {
		return fmt.Errorf("deleting: %s", rejected[0].Code)
	}
	return nil
}
