package broker

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"sqsgate/consumer"
	"sqsgate/gateway/catalog"
)

const (
	// lagReads is how many partitions the meters of one call of MeasureLags read at a time.
	lagReads = 8
	// A read of an old message costs a whole storage blob of the read quota. While a consumer works through a backlog, the
	// write time of its oldest message is therefore reused for 1/reuseShare of that message's age, at most for maxReuse.
	reuseShare = 10
	maxReuse   = 5 * time.Minute
)

// ConsumerLag describes the stored messages that a YDB consumer has yet to commit.
type ConsumerLag struct {
	Uncommitted int64
	Age         time.Duration // of the oldest one; 0 if there is none
}

// LagMeter measures the lag of one YDB consumer again and again. It is not safe for concurrent use.
type LagMeter struct {
	broker   *Broker
	consumer string
	oldest   map[int64]*oldestMessage // by partition
}

// oldestMessage is the first message that a consumer needed from a span of a partition.
type oldestMessage struct {
	span    consumer.Span
	offset  int64
	written time.Time // zero if it needed none
	readAt  time.Time
}

// NewLagMeter returns a meter for the consumer with a name.
func NewLagMeter(b *Broker, name string) *LagMeter { return &LagMeter{broker: b, consumer: name} }

// MeasureLags returns a lag or an error for each meter of the topic of q. The meters take turns to read, so that a consumer
// which needs many reads does not use up the time of the others. It loads no queue.
func MeasureLags(ctx context.Context, q *catalog.Queue, meters []*LagMeter) ([]ConsumerLag, []error) {
	lags := make([]ConsumerLag, len(meters))
	errs := make([]error, len(meters))
	turns := semaphore.NewWeighted(lagReads)
	var all sync.WaitGroup
	for i, m := range meters {
		all.Go(func() { lags[i], errs[i] = m.measure(ctx, q, turns) })
	}
	all.Wait()
	return lags, errs
}

// measure describes the consumer. It reads one message of each partition in which the consumer lags, unless an earlier
// call's result still holds.
func (m *LagMeter) measure(ctx context.Context, q *catalog.Queue, turns *semaphore.Weighted) (ConsumerLag, error) {
	d, err := m.broker.Catalog.DescribeConsumer(ctx, q, m.consumer)
	if err != nil {
		return ConsumerLag{}, err
	}

	now := m.broker.Clock.Server()
	spec := m.broker.QueueOf(q).wholeSpec()
	spans := make(map[int64]consumer.Span)
	oldest := make(map[int64]*oldestMessage)
	var reads errgroup.Group
	reads.SetLimit(lagReads)
	for _, p := range d.Partitions {
		span := consumer.Span{Partition: p.ID, From: max(p.Committed, p.Start), End: p.End}
		if span.From >= span.End {
			continue
		}
		spans[p.ID] = span
		if known := m.oldest[p.ID]; known.holdsFor(span, now) {
			oldest[p.ID] = known
			continue
		}

		o := new(oldestMessage)
		oldest[p.ID] = o
		reads.Go(func() error {
			if err := turns.Acquire(ctx, 1); err != nil {
				return err
			}
			defer turns.Release(1)

			offset, written, err := m.broker.Consumer.FirstSince(ctx, spec, span, d.ReadFrom)
			if err == nil {
				*o = oldestMessage{span: span, offset: offset, written: written, readAt: now}
			}
			return err
		})
	}
	err = reads.Wait()
	m.oldest = oldest // After an error, the next call reads only the other partitions.

	var lag ConsumerLag
	for id, o := range oldest {
		if !o.written.IsZero() {
			lag.Uncommitted += spans[id].End - max(spans[id].From, o.offset)
			lag.Age = max(lag.Age, now.Sub(o.written))
		}
	}
	return lag, err
}

// holdsFor reports whether o, which may be nil, is accurate enough for the span that is uncommitted now.
func (o *oldestMessage) holdsFor(span consumer.Span, now time.Time) bool {
	switch {
	case o == nil, o.readAt.IsZero(), span.From < o.span.From:
		return false
	case o.written.IsZero():
		return span.End == o.span.End
	case span.From <= o.offset:
		return true
	}
	return span.From < o.span.End && now.Sub(o.readAt) < min(o.readAt.Sub(o.written)/reuseShare, maxReuse)
}
