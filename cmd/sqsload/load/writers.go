package load

import (
	"context"
	"errors"
	"math/bits"
	"sync/atomic"
	"time"

	"sqsgate/cmd/sqsload/internal/payload"
	"sqsgate/cmd/sqsload/report"
	"sqsgate/topicclient"
)

// sharedWriters carry the sends of Options.TopicShare. As in an application, all workers share them.
type sharedWriters struct {
	byCodec []TopicWriter // empty without a share

	sends, writes atomic.Uint64
}

// evenly maps consecutive numbers to [0, n), so that any run of them covers that range about evenly, in no short cycle.
func evenly(number, n uint64) uint64 {
	const goldenRatio = 0x9E3779B97F4A7C15 // as a fraction of 2^64
	spot, _ := bits.Mul64(number*goldenRatio, n)
	return spot
}

// next returns the writer for the next send, or nil if that goes through SQS.
func (s *sharedWriters) next(share float64) TopicWriter {
	const steps = 1 << 20
	if share == 0 || float64(evenly(s.sends.Add(1), steps)) >= share*steps {
		return nil
	}
	return s.byCodec[s.writes.Add(1)%uint64(len(s.byCodec))]
}

// openShared opens a writer for each codec if the load has a share for them. Call closeShared also after an error.
func (r *run) openShared(ctx context.Context, queue string) error {
	if r.options.topicShare() == 0 {
		return nil
	}

	for _, codec := range r.options.Codecs {
		w, err := r.openWriter(ctx, queue, codec)
		if err != nil {
			return err
		}
		r.shared.byCodec = append(r.shared.byCodec, w)
	}
	return nil
}

func (r *run) closeShared(ctx context.Context) {
	for _, w := range r.shared.byCodec {
		leave(ctx, w.Close)
	}
}

// openWriter opens a writer whose bytes count for the report. Only the goroutine of Run calls it.
func (r *run) openWriter(ctx context.Context, queue, codec string) (TopicWriter, error) {
	w, err := r.options.Topics.Writer(ctx, queue, codec)
	if counter, ok := w.(statsWriter); ok {
		r.writers = append(r.writers, counter)
	}
	return w, err
}

// statsWriter is an optional method of TopicWriter. Without it, bodies count as uncompressed.
type statsWriter interface {
	Stats() topicclient.WriterStats
}

// write sends w.outgoing through the Topic API, and records the result.
func (w *worker) write(to TopicWriter, due time.Time) {
	messages := make([]TopicMessage, len(w.outgoing))
	for i, m := range w.outgoing {
		messages[i] = w.run.topicMessage(w.ids[i], m.Body, string(m.Group))
	}

	ctx, cancel := context.WithTimeout(w.run.loading, w.run.options.Timeout)
	err := to.Write(ctx, messages)
	cancel()

	now := time.Now()
	if err == nil {
		w.meter.done(callTopicSend, due, now, len(messages))
		w.sent(due, nil, nil)
		return
	}

	for _, id := range w.ids {
		w.run.unsent(id, errors.Is(err, topicclient.ErrNotWritten))
	}
	if w.run.loading.Err() != nil {
		w.meter.degrade(interrupted)
		return
	}

	w.run.noteTopicFailure(err)
	w.meter.requestEnded(now, false)
	w.meter.failed(callSend, topicCode(err), now)
	w.backOff()
}

// topicCode returns the name under which reports count an error of the Topic API.
func topicCode(err error) string {
	switch {
	case errors.Is(err, topicclient.ErrThrottled):
		return throttled
	case errors.Is(err, context.DeadlineExceeded):
		return timeoutCode
	}
	return "failed"
}

// noteTopicFailure keeps the first error of the Topic API for the report.
func (r *run) noteTopicFailure(err error) { r.topicFailure.CompareAndSwap(nil, &err) }

// stored returns what a message has cost of the write speed. The report has its ledger.
func (r *run) stored(out *report.Run) *payload.Stored {
	var messages, total int64
	for _, w := range r.writers {
		stats := w.Stats()
		messages += stats.Written
		total += stats.WrittenBytes
	}

	share := r.options.topicShare()
	written := out.MeanBody()
	if messages > 0 {
		written = float64(total) / float64(messages)
	}
	if r.options.TopicWriters > 0 && out.Ledger.Sent > 0 {
		share = min(float64(messages)/float64(out.Ledger.Sent), 1)
	}

	sqsMetadata, topicMetadata := out.Sample.Metadata()
	return payload.NewStored(out.FIFO, out.MeanBody()+sqsMetadata, written+topicMetadata, share)
}
