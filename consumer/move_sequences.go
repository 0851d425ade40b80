package consumer

import (
	"context"
	"fmt"
	"time"

	"sqsgate/partition"
)

// maxWriters bounds the target topics whose writer state is cached.
const maxWriters = 64

// sequences writes the moves of one partition with one producer per target partition. Only the mover's
// goroutine uses it.
type sequences struct {
	pool     *partition.Pool
	producer string                         // prefix of the producer IDs
	open     map[string]*partition.Sequence // by topic
}

// newSequences returns the writers of a mover. The producer IDs are a stored format: a gateway of any
// version may repeat a move, and the target recognizes that only under the same ID.
func newSequences(m *mover) sequences {
	return sequences{pool: m.pool, producer: fmt.Sprintf("dlq/%016x/%d", m.spec.Incarnation, m.partition)}
}

// write is Sequence.Write with a timeout that allows for size bytes.
func (s *sequences) write(ctx context.Context, topic string, list []partition.Numbered, size int64) error {
	if len(list) == 0 {
		return nil
	}
	if s.open == nil {
		s.open = make(map[string]*partition.Sequence)
	}
	if s.open[topic] == nil {
		s.open[topic] = s.pool.Sequence(topic, s.producer)
	}
	ctx, cancel := context.WithTimeout(ctx, moveTimeout+time.Duration(size/moveSpeed)*time.Second)
	defer cancel()
	return s.open[topic].Write(ctx, list)
}

func (s *sequences) close() {
	for _, w := range s.open {
		w.Close()
	}
	if len(s.open) > maxWriters {
		clear(s.open)
	}
}
