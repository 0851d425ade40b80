package replica

import (
	"context"
	"time"

	"sqsgate/gateway/catalog/internal/scheme"
	"sqsgate/internal/ydb"
)

// Append writes the record to the catalog log, and waits until this gateway has read it back and applied it.
func (l *Log) Append(ctx context.Context, r Record) (Outcome, error) {
	seq, result, err := l.Enqueue(r)
	if err != nil {
		return Outcome{}, err
	}

	for {
		select {
		case o := <-result:
			return o, nil
		case <-ctx.Done():
		case <-time.After(BlockedCheck):
		}
		if err := l.waitError(ctx); err != nil {
			l.appender.Abandon(seq)
			return Outcome{}, scheme.Unavailable(err)
		}
	}
}

// waitError returns an error if a request should no longer wait for a record: the disk is full, or ctx has ended.
func (l *Log) waitError(ctx context.Context) error {
	if err := l.Writable(); ydb.DiskFull(err) {
		return err
	}
	return ctx.Err()
}

// Enqueue is like Append, but does not wait. result receives the outcome once the record has been applied. A caller
// that stops waiting passes seq to Abandon or Detach. If too many records are pending, the error wraps
// appender.ErrBacklog.
func (l *Log) Enqueue(r Record) (seq int64, result <-chan Outcome, err error) {
	data, err := l.encode(&r)
	if err != nil {
		return 0, nil, err
	}
	return l.enqueue(data)
}

// Abandon ends the wait for a record, and withdraws the record if that is still possible.
func (l *Log) Abandon(seq int64) { l.appender.Abandon(seq) }

// Detach ends the wait for a record, but leaves the record queued.
func (l *Log) Detach(seq int64) { l.appender.Complete(seq, Outcome{}) }

// enqueue passes a record to the appender. It returns ErrUnavailable if too many records are pending.
func (l *Log) enqueue(data []byte) (seq int64, result <-chan Outcome, err error) {
	seq, result, err = l.appender.Add(data)
	return seq, result, scheme.AsUnavailable(err)
}
