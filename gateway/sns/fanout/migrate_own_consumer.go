// Release 0.3 stored each subscription with a dedicated YDB consumer. This file delivers the backlog of such a consumer,
// until the subscription is converted to share the SNS topic's consumer.

package fanout

import (
	"context"
	"errors"
	"math"
	"slices"

	"sqsgate/consumer/relay"
)

// Deliver implements relay.Router.Deliver for a legacy subscription with a dedicated YDB consumer. The caller must pass
// up-to-date settings, and is responsible for expiring messages.
func (s *Subscription) Deliver(ctx context.Context, settings *Settings, batch []*Publication, w relay.Writer) (done int, err error) {
	d := delivery{Subscription: s, settings: settings, runBytes: maxRunBytes, confirmed: confirmation{mark: mark{offset: math.MaxInt64}}}
	for err = settings.Err; err == nil && done < len(batch); {
		err = d.plan(ctx, batch[done:])
		if name, unknown := errors.AsType[unknownQueueError](err); unknown {
			err = d.resolve(ctx, string(name), func() int64 { return math.MaxInt64 }) // the whole batch has been read
		} else if err == nil {
			var n int
			n, err = d.write(ctx, relayWriter{w, batch})
			done += n
		}
	}
	if err != nil {
		err = settings.describe(err)
		s.failure.Store(&err)
		return done, err
	}
	s.failure.Store(nil)
	return done, nil
}

// relayWriter adapts a relay.Writer to the writer interface, for one batch.
type relayWriter struct {
	relay.Writer
	batch []*Publication
}

func (w relayWriter) write(ctx context.Context, to *Target, steps []*step) (int, error) {
	records := make([]relay.Outgoing, len(steps))
	for i, s := range steps {
		index := slices.IndexFunc(w.batch, func(p *Publication) bool { return p.Offset == s.offset })
		records[i] = relay.Outgoing{Index: index, Record: s.record, MessageID: w.batch[index].MessageID}
	}
	return w.Write(ctx, to.Topic, records)
}
