package outage

import (
	"context"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/cmd/sqsload/sqs"
)

const (
	batchSize   = 10
	senders     = 32
	callTimeout = time.Minute
	// groupsPerPartition is the number of message groups for each partition of a FIFO queue.
	groupsPerPartition = 100
)

// Shape describes a set of equal queues with backlogs.
type Shape struct {
	Queues     int
	Partitions int // of each queue
	FIFO       bool
	BodyBytes  int
	TotalBytes int64 // of all bodies in all queues
}

// Backlogs is the queues of a Shape, and the healthy one.
type Backlogs struct {
	shape   Shape
	queues  []sqs.Queue
	healthy sqs.Queue
}

// Fill creates the queues and sends the backlogs. Any failed call is an error.
func Fill(ctx context.Context, endpoint sqs.Endpoint, shape Shape) (*Backlogs, error) {
	b := &Backlogs{shape: shape}
	if err := b.create(ctx, endpoint); err != nil {
		return nil, err
	}

	var taken atomic.Int64
	group, ctx := errgroup.WithContext(ctx)
	for range senders {
		group.Go(func() error { return b.send(ctx, endpoint, &taken) })
	}
	if err := group.Wait(); err != nil {
		return nil, fmt.Errorf("sending the backlogs: %w", err)
	}
	return b, nil
}

func (b *Backlogs) create(ctx context.Context, endpoint sqs.Endpoint) (err error) {
	conn, closeConn := connect(ctx, endpoint)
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
		queue, err := conn.CreateQueue("backlog-"+strconv.Itoa(i)+suffix, attributes)
		if err != nil {
			return err
		}
		b.queues = append(b.queues, queue)
	}

	b.healthy, err = conn.CreateQueue("healthy", nil)
	return err
}

// send sends batches until the senders have taken them all. They fill one queue after the other.
func (b *Backlogs) send(ctx context.Context, endpoint sqs.Endpoint, taken *atomic.Int64) error {
	conn, closeConn := connect(ctx, endpoint)
	defer closeConn()

	batches := b.shape.TotalBytes / int64(batchSize*b.shape.BodyBytes)
	for number := taken.Add(1) - 1; number < batches; number = taken.Add(1) - 1 {
		queue := b.queues[number*int64(len(b.queues))/batches]
		if err := wholeBatch(conn.SendBatch(queue, b.batch(number))); err != nil {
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

// connect returns a connection whose calls fail when ctx ends.
func connect(ctx context.Context, endpoint sqs.Endpoint) (conn *sqs.Conn, closeConn func()) {
	conn = sqs.NewConn(endpoint, callTimeout, nil)
	stop := context.AfterFunc(ctx, conn.Interrupt)
	return conn, func() {
		stop()
		_ = conn.Close() // No request is in flight.
	}
}

// wholeBatch returns an error unless a batch call and all its entries succeeded.
func wholeBatch(rejected []sqs.Refusal, err error) error {
	if err == nil && len(rejected) > 0 {
		return fmt.Errorf("an entry was rejected with %s", rejected[0].Code)
	}
	return err
}
