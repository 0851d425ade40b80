package backlog

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"sqsgate/cmd/sqsload/internal/traffic"
	"sqsgate/cmd/sqsload/sqs"
)

const (
	// stallVisibility is the visibility timeout of the queues. It outlasts a run.
	stallVisibility = 10 * time.Minute
	maxDelay        = 15 * time.Minute
	fillTimeLimit   = 3 * time.Minute
	// messagesPerSender is the part of a backlog that one connection sends.
	messagesPerSender = 20_000
)

// Shape describes a backlog that can stall other messages, and what the workers do with it.
type Shape struct {
	// Messages is the size of the backlog. It must be a multiple of ten for each queue.
	Messages int
	// Group is the message group of the backlog. If it is set, each healthy message has a group too.
	Group string
	// Blocked makes the queue a FIFO queue. The workers keep what they receive of the backlog in flight.
	Blocked bool
	// Delayed sends the backlog with random delays of up to 15 minutes.
	Delayed bool
	// PutOff makes the workers put off each message once, for a random time of up to about ten minutes.
	PutOff bool
	// Work is the time for which a worker holds a batch of the backlog before it deletes the batch.
	Work time.Duration
	// Queues, if not 0, divides the backlog among this many queues with one worker each. The healthy messages
	// then have a queue of their own.
	Queues int
}

// StallOptions describe a backlog and the measurements beside it.
type StallOptions struct {
	Shape
	Endpoint  sqs.Endpoint
	BodyBytes int // of each message of the backlog; at least 10
	// DueAfter is the time until the first delayed or put-off messages come due. Run waits for it.
	DueAfter time.Duration
	// PassLimit bounds the wait for the first healthy message, which proves that the backlog was passed.
	PassLimit time.Duration
	// Window is how long healthy messages are sent after that, and again after the takeover. 0 skips both.
	Window time.Duration
	// Patience bounds the wait for the healthy messages that are outstanding at the end of a window.
	Patience time.Duration
	// Takeover, if set, replaces the gateway after the first window.
	Takeover func(context.Context) error
}

// Stall is a backlog that can stall other messages.
type Stall struct {
	options  StallOptions
	clients  traffic.Clients
	healthy  sqs.Queue
	backlogs []sqs.Queue // only the queue of the healthy messages, unless Shape.Queues is set
}

// FillStall creates the queues and sends the backlog. Any failed call is an error.
func FillStall(ctx context.Context, o StallOptions) (*Stall, error) {
	ctx, cancel := context.WithTimeout(ctx, fillTimeLimit)
	defer cancel()
	s := &Stall{options: o, clients: traffic.Clients{Endpoint: o.Endpoint, Timeout: callTimeout}}
	err := s.clients.Each(ctx, 1, func(_ context.Context, conn *sqs.Conn, _ int) error { return s.create(conn) })
	if err != nil {
		return nil, err
	}
	senders := 1
	if !o.Blocked { // The ledger checks the order of a FIFO group.
		senders += o.Messages / messagesPerSender
	}
	err = s.clients.Each(ctx, senders, func(_ context.Context, conn *sqs.Conn, sender int) error {
		for first := sender * batchSize; first < o.Messages; first += senders * batchSize {
			if err := s.send(conn, first); err != nil {
				return fmt.Errorf("sending the backlog, at message %d: %w", first, err)
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return s, nil
}

func (s *Stall) create(conn *sqs.Conn) (err error) {
	name := QueueName
	attributes := onePartition()
	attributes["VisibilityTimeout"] = strconv.Itoa(int(stallVisibility.Seconds()))
	if s.options.Blocked {
		name += ".fifo"
		attributes["FifoQueue"] = "true"
		attributes["ContentBasedDeduplication"] = "true"
	}
	s.healthy, err = conn.CreateQueue(name, attributes)
	if err != nil {
		return err
	}
	if s.options.Queues == 0 {
		s.backlogs = []sqs.Queue{s.healthy}
	}
	for i := range s.options.Queues {
		queue, err := conn.CreateQueue(strconv.Itoa(i)+"-"+name, attributes)
		if err != nil {
			return err
		}
		s.backlogs = append(s.backlogs, queue)
	}
	return nil
}

// send sends one batch, numbered from first.
func (s *Stall) send(conn *sqs.Conn, first int) error {
	o := s.options
	batch := make([]sqs.Outgoing, batchSize)
	for i := range batch {
		batch[i] = sqs.Outgoing{Body: body(first+i, o.BodyBytes), Group: []byte(o.Group)}
		if o.Delayed {
			batch[i].Delay = o.DueAfter + jitter(first+i, maxDelay-o.DueAfter)
		}
	}
	return traffic.WholeBatch(conn.SendBatch(s.backlogs[s.queueOf(first)], batch))
}

// queueOf returns the index in backlogs of the queue that has a message.
func (s *Stall) queueOf(number int) int { return number / batchSize % len(s.backlogs) }

// jitter returns a random time below limit, which is the same for a message in every run.
func jitter(number int, limit time.Duration) time.Duration {
	random := rand.New(rand.NewPCG(uint64(number), 0))
	return time.Duration(random.Int64N(int64(limit)))
}
