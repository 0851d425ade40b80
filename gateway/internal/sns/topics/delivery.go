package topics

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/internal/sns/notification"
	"sqsgate/internal/sns/relay"
	"sqsgate/partition"
)

// maxRunBytes bounds the converted records in memory. An envelope can be much larger than a
// compressed publication.
const maxRunBytes = 8 << 20

var errNoQueue = errors.New("the queue does not exist")

// delivery delivers one batch. It writes consecutive messages for the same queue together, and such
// runs strictly one after another, as relay.Router requires.
type delivery struct {
	*router
	settings *settings
	batch    []relay.Message
	writer   relay.Writer

	queues   map[string]*target // by name; nil for a queue that does not exist
	rejected map[int]rejections // by index, for the messages that a queue's topic has rejected
	steps    []step             // for the messages from done on
	done     int
}

// target is a queue that records are written to.
type target struct {
	name, topic string
	notification.Queue
}

// rejections holds why the topics of the subscribed queue and the dead-letter queue rejected a message.
type rejections struct{ queue, deadLetters error }

// step is what happens to one message.
type step struct {
	outcome outcome
	to      *target // nil if nothing is written
	out     relay.Outgoing
	reason  error // why the subscribed queue does not get it
}

// run returns how many messages are finished. That is all of them, unless there is an error.
func (d *delivery) run(ctx context.Context) (int, error) {
	for d.done < len(d.batch) {
		to, err := d.plan(ctx)
		if err == nil {
			err = d.write(ctx, to)
		}
		if err != nil {
			return d.done, err
		}
	}
	return d.done, nil
}

// plan fills steps with the next run, and returns its queue, or nil if nothing is to be written.
func (d *delivery) plan(ctx context.Context) (to *target, err error) {
	d.steps = d.steps[:0]
	for i, size := d.done, 0; i < len(d.batch) && size < maxRunBytes; i++ {
		if err := ctx.Err(); err != nil { // a filter can take long on each large message
			return nil, err
		}
		s, err := d.decide(ctx, i)
		if err != nil {
			return nil, err
		}
		if s.to != nil {
			// Rejections tend to cluster, and each would discard the rest of a run.
			if to != nil && (s.to != to || len(d.rejected) > 0) {
				break
			}
			to, size = s.to, size+len(s.out.Record.Data)
		}
		d.steps = append(d.steps, s)
	}
	return to, nil
}

// decide returns what happens to the message at an index of the batch.
func (d *delivery) decide(ctx context.Context, i int) (step, error) {
	if !d.settings.Matches(d.batch[i].Record) {
		return step{outcome: filtered}, nil
	}
	to, err := d.queue(ctx, d.sub.Queue)
	if err != nil {
		return step{}, err
	}
	p, s := d.publication(&d.batch[i]), step{out: relay.Outgoing{Index: i}, reason: d.rejected[i].queue}
	switch {
	case to == nil:
		s.reason = errNoQueue
	case s.reason == nil:
		if s.out.Record, s.reason = d.settings.Record(p, to.Queue); s.reason == nil {
			s.outcome, s.to = delivered, to
			return s, nil
		}
	}
	s.outcome = dropped
	if err := d.rejected[i].deadLetters; err != nil {
		s.reason = fmt.Errorf("%w; the dead-letter queue rejects it too: %w", s.reason, err)
		return s, nil
	}
	if d.settings.deadLetters == "" {
		return s, nil
	}
	if s.to, err = d.queue(ctx, d.settings.deadLetters); s.to == nil {
		s.reason = fmt.Errorf("%w; the dead-letter queue does not exist", s.reason)
		return s, err
	}
	s.outcome, s.out.Record = deadLettered, d.settings.DeadLetter(p, s.to.Queue)
	return s, nil
}

// write carries out the steps up to the first record that the topic rejects.
func (d *delivery) write(ctx context.Context, to *target) error {
	records := make([]relay.Outgoing, 0, len(d.steps))
	for i := range d.steps {
		if d.steps[i].to != nil {
			records = append(records, d.steps[i].out)
		}
	}
	if len(records) == 0 {
		d.finish(ctx, len(d.steps))
		return nil
	}
	written, err := d.writer.Write(ctx, to.topic, records)
	var rejection *relay.RejectedError
	switch {
	case err == nil:
		d.finish(ctx, len(d.steps))
		return nil
	case errors.As(err, &rejection):
		at := records[written].Index
		d.reject(at, d.steps[at-d.done].outcome, rejection)
		d.finish(ctx, at-d.done)
		return nil
	case errors.Is(err, partition.ErrTopicGone):
		// The catalog removes the queue once several checks have confirmed the loss.
		ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
		defer cancel()
		_, _ = d.s.opts.Catalog.Check(ctx, to.name)
	}
	return err
}

// reject notes that the write of a message with the given outcome was rejected.
func (d *delivery) reject(i int, attempted outcome, reason error) {
	if d.rejected == nil {
		d.rejected = make(map[int]rejections)
	}
	r := d.rejected[i]
	if attempted == delivered {
		r.queue = reason
	} else {
		r.deadLetters = reason
	}
	d.rejected[i] = r
}

// finish counts the first n steps, and logs the messages that the subscribed queue did not get.
func (d *delivery) finish(ctx context.Context, n int) {
	for i := range d.steps[:n] {
		s := &d.steps[i]
		if count, news := d.tally.add(s.outcome, s.reason); news {
			d.log.LogAttrs(ctx, slog.LevelWarn, "cannot deliver a publication to its queue",
				slog.String("outcome", s.outcome.String()), slog.Int64("so_far", count), slog.Any("error", s.reason))
		}
	}
	d.done += n
}

// queue returns a queue, or nil if it does not exist.
func (d *delivery) queue(ctx context.Context, name string) (*target, error) {
	if t, known := d.queues[name]; known {
		return t, nil
	}
	t, err := d.s.target(ctx, name)
	if err != nil {
		return nil, fmt.Errorf("looking up queue %s: %w", name, err)
	}
	if d.queues == nil {
		d.queues = make(map[string]*target, 1)
	}
	d.queues[name] = t
	return t, nil
}

// target returns a queue, or nil if it does not exist. A message may be dropped for that reason, so
// the answer reflects every creation that any gateway has acknowledged.
func (s *Service) target(ctx context.Context, name string) (*target, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	if !s.opts.Catalog.Has(name) {
		if err := s.entries.CatchUp(ctx); err != nil {
			return nil, err
		}
	}
	q, err := s.opts.Catalog.Get(ctx, name)
	if errors.Is(err, catalog.ErrNotFound) || errors.Is(err, catalog.ErrInvalidName) || errors.Is(err, catalog.ErrRefused) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return &target{name: q.Name, topic: q.Topic, Queue: notification.Queue{
		FIFO:            q.FIFO,
		MaxMessageBytes: int(api.QueueInt(q.Attributes, api.AttrMaximumMessageSize)),
		DelaySeconds:    int(api.QueueInt(q.Attributes, api.AttrDelaySeconds)),
	}}, nil
}
