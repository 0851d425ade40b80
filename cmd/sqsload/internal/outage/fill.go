package outage

import (
	"context"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/cmd/sqsload/internal/traffic"
	"sqsgate/cmd/sqsload/sqs"
	"sqsgate/internal/retry"
)

const (
	batchSize   = 10
	senders     = 32
	callTimeout = time.Minute
	// groupsPerPartition is the number of message groups for each partition of a FIFO queue.
	groupsPerPartition = 100

	// A gateway with 512 MiB accepts windowIDs deduplication IDs in a window, so no FIFO backlog is sent faster.
	windowIDs = 2_000_000
	window    = 5 * time.Minute
)

// Shape describes a set of equal queues with backlogs.
type Shape struct {
	Queues     int
	Partitions int // of each queue
	FIFO       bool
	Records    Records // if set, the Topic API writes the backlogs
	BodyBytes  int     // before compression
	TotalBytes int64   // of all bodies in all queues, as stored
}

func (s Shape) batches() int64 { return s.TotalBytes / int64(batchSize*s.BodyBytes) }

// Backlogs is the queues of a Shape, and the healthy one.
type Backlogs struct {
	shape   Shape
	queues  []sqs.Queue
	healthy sqs.Queue

	storedBytes int   // of one body, on average
	sent        int64 // messages
	deleted     int64 // messages for which a delete was attempted
}

// Fill creates the queues and sends the backlogs. Any failed call is an error. A Shape with Records is left to
// WriteRecords.
func Fill(ctx context.Context, endpoint sqs.Endpoint, shape Shape) (*Backlogs, error) {
	b := &Backlogs{shape: shape, storedBytes: shape.BodyBytes}
	if err := b.create(ctx, endpoint); err != nil {
		return nil, err
	}
	if shape.Records != "" {
		return b, nil
	}

	b.sent = shape.batches() * batchSize
	perRound := shape.batches()
	if shape.FIFO {
		perRound = windowIDs / batchSize
	}

	nextRound := time.Now()
	for from := int64(0); from < shape.batches(); from += perRound {
		retry.Wait(ctx, time.Until(nextRound), nil) // The sends fail if ctx has ended.
		nextRound = time.Now().Add(window)
		if err := b.sendRound(ctx, endpoint, from, min(from+perRound, shape.batches())); err != nil {
			return nil, fmt.Errorf("sending the backlogs: %w", err)
		}
	}
	return b, nil
}

// sendRound sends the batches with the numbers [from, upto).
func (b *Backlogs) sendRound(ctx context.Context, endpoint sqs.Endpoint, from, upto int64) error {
	group, ctx := errgroup.WithContext(ctx)
	for i := range int64(senders) {
		group.Go(func() error { return b.send(ctx, endpoint, from+i, upto) })
	}
	return group.Wait()
}

func (b *Backlogs) create(ctx context.Context, endpoint sqs.Endpoint) (err error) {
	conn, closeConn := traffic.Connect(ctx, endpoint, callTimeout)
	defer closeConn()

	partitions := strconv.Itoa(b.shape.Partitions)
	attributes := map[string]string{
		"YdbMinActivePartitions":      partitions,
		"YdbMaxActivePartitions":      partitions,
		"YdbPartitionWriteSpeedBytes": strconv.Itoa(1 << 20),
	}
	suffix := ""
	if b.shape.FIFO {
		attributes["FifoQueue"] = "true"
		suffix = ".fifo"
	}

	for i := range b.shape.Queues {
		queue, err := conn.CreateQueue(queueName(i)+suffix, attributes)
		if err == nil && b.shape.Records == GzipPublications {
			queue, err = subscribeTo(conn, queueName(i))
		}
		if err != nil {
			return err
		}
		b.queues = append(b.queues, queue)
	}

	b.healthy, err = conn.CreateQueue("healthy", nil)
	return err
}

func queueName(i int) string { return "backlog-" + strconv.Itoa(i) }

// send sends one sender's part of a round. The batches fill one queue after the other.
func (b *Backlogs) send(ctx context.Context, endpoint sqs.Endpoint, first, upto int64) error {
	conn, closeConn := traffic.Connect(ctx, endpoint, callTimeout)
	defer closeConn()

	for number := first; number < upto; number += senders {
		queue := b.queues[number*int64(len(b.queues))/b.shape.batches()]
		if err := traffic.WholeBatch(conn.SendBatch(queue, b.batch(number))); err != nil {
			return err
		}
	}
	return nil
}

// batch returns messages with random bodies, which do not compress.
func (b *Backlogs) batch(number int64) []sqs.Outgoing {
	var seed [32]byte
	copy(seed[:], strconv.FormatInt(number, 10))
	source := rand.NewChaCha8(seed)
	random := make([]byte, b.shape.BodyBytes)

	batch := make([]sqs.Outgoing, batchSize)
	for i := range batch {
		_, _ = source.Read(random) // It never fails.
		batch[i].Body = base64.RawURLEncoding.AppendEncode(nil, random)[:b.shape.BodyBytes]
		if b.shape.FIFO {
			batch[i].Group = strconv.AppendInt(nil, number%int64(groupsPerPartition*b.shape.Partitions), 10)
			batch[i].Deduplication = strconv.AppendInt(nil, number*batchSize+int64(i), 10)
		}
	}
	return batch
}
