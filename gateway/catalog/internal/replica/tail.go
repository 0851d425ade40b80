package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"sqsgate/codec"
	"sqsgate/gateway/catalog/internal/scheme"
	"sqsgate/internal/ydb"
)

const (
	tailCredit    = 8 << 20 // bytes the server may send ahead
	locateTimeout = 5 * time.Second
)

var (
	errRebase  = errors.New("retention has removed records that this gateway has not read")
	errMisread = errors.New("the log was read under other settings than it records")
)

// Follow reads and applies the catalog log until ctx ends.
func (l *Log) Follow(ctx context.Context) {
	based := false // an initial state has been loaded
	replacedAt := int64(-1)
	for failures := 0; ; failures++ {
		caughtUp, err := l.followWatched(ctx, &based, &replacedAt)
		if ctx.Err() != nil {
			l.setDown(ctx.Err())
			return
		}
		if caughtUp {
			failures = 0
		}
		l.setDown(err)
		if errors.Is(err, errMisread) {
			continue
		}
		l.metrics.reconnects.Inc()
		if l.tailLine.ShouldLog(err) {
			l.logger.LogAttrs(ctx, slog.LevelWarn, "cannot read the catalog log; retrying",
				slog.String("topic", l.topic), slog.Any("error", err))
		}
		if !scheme.Backoff(ctx, failures) {
			l.setDown(ctx.Err())
			return
		}
	}
}

// follow reads and applies the catalog log from the current position until an error occurs. If *based is false, the
// state in memory is not valid for that position, and follow first rebuilds it from the last snapshot.
func (l *Log) follow(ctx context.Context, based *bool) (caughtUp bool, err error) {
	var missing *assembly
	if !*based {
		if err := l.locate(ctx); err != nil {
			return false, err
		}
		if err := l.identity.check(ctx); err != nil {
			return false, err
		}
		missing = newAssembly(l.Position())
	}

	position := l.Position()
	reader, err := ydb.OpenReader(ctx, l.opts.Topics, ydb.ReadRequest{Path: l.topic, Offset: position, Credit: tailCredit})
	if err != nil && !ydb.Retryable(err) {
		_ = l.identifyLog(ctx) // it ends Run if the log is lost; otherwise err is the better explanation
	}
	if err != nil {
		return false, err
	}
	defer reader.Close()
	if err := l.identity.check(ctx); err != nil {
		return false, err
	}

	_, end := reader.Bounds()
	var messages []ydb.Message
	for began := false; ; {
		// Only the first offset that is read shows where the catalog log begins: a server may report its start as 0 to
		// a reader without a consumer.
		first := reader.Position()
		if len(messages) > 0 {
			first = messages[0].Offset
		}
		if first > position && (!began || len(messages) == 0) {
			if missing == nil {
				*based = false
				return caughtUp, errRebase
			}
			missing = newAssembly(first)
		}
		began = began || len(messages) > 0
		position = reader.Position()

		missing = l.applyMessages(ctx, messages, missing)
		if missing != nil && position >= end {
			l.baseWithoutSnapshot(ctx, missing, position)
			missing = nil
		}
		if l.takeMisread() {
			*based = false
			return caughtUp, errMisread
		}
		*based = missing == nil

		if position >= end && !caughtUp {
			caughtUp = true
			l.setUp(ctx)
		}

		var cost int64
		if messages, cost, err = reader.Read(); err != nil {
			return caughtUp, fmt.Errorf("reading %s at %d: %w", l.topic, position, err)
		}
		reader.Grant(cost)
	}
}

// baseWithoutSnapshot rebuilds the state from the remaining records of a log that has no complete snapshot. end is the
// catalog log's end offset.
func (l *Log) baseWithoutSnapshot(ctx context.Context, missing *assembly, end int64) {
	if end > 0 {
		l.logger.LogAttrs(ctx, slog.LevelError, "the beginning of the catalog log is missing", slog.Int64("first", missing.from))
	}
	l.base(&Record{}, missing.records)
	l.setPosition(end)
}

// applyMessages applies the catalog log's messages to the state. While no snapshot has been loaded, it buffers them in
// the given assembly instead. It returns that assembly, or nil once the state has been loaded.
func (l *Log) applyMessages(ctx context.Context, messages []ydb.Message, missing *assembly) *assembly {
	for i := range messages {
		if missing != nil && messages[i].Offset == 0 {
			l.base(&Record{}, nil)
			missing = nil
		}
		next, ok := l.decode(ctx, &messages[i])
		switch {
		case missing == nil && ok:
			l.applyRecord(&next)
		case missing == nil:
			l.setPosition(messages[i].Offset + 1)
		case ok:
			if snapshot, rest := missing.add(next); snapshot != nil {
				l.base(snapshot, rest)
				l.setPosition(next.offset + 1)
				missing = nil
			}
		}
	}
	return missing
}

// takeMisread reports whether the catalog log must be read again because the wrong queue root or default consumer was
// assumed. It clears that flag.
func (l *Log) takeMisread() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	misread := l.state.misread
	l.state.misread = false
	return misread
}

// base loads a snapshot and applies the records that follow it.
func (l *Log) base(snapshot *Record, rest []logged) {
	l.mu.Lock()
	changes := l.state.restore(snapshot)
	l.noteLevel()
	clear(l.dropsRead)
	for name := range l.state.deleting {
		l.dropsRead[name] = time.Now()
	}
	l.position = snapshot.Upto
	l.policy = snapshotPolicy{after: l.opts.SnapshotAfter}
	l.mu.Unlock()
	l.admission.notify()
	l.publish(changes)
	for i := range rest {
		l.applyRecord(&rest[i])
	}
}

// locate ensures that the catalog log exists and sets the position to the offset of its last snapshot.
func (l *Log) locate(ctx context.Context) error {
	// The timeout lets Ready report the cause while the server is unreachable.
	ctx, cancel := context.WithTimeout(ctx, locateTimeout)
	defer cancel()
	if !l.opts.ReadOnly {
		if err := l.ensureLog(ctx); err != nil {
			return err
		}
	}
	offset, err := l.server.Committed(ctx, l.topic, ConsumerName)
	if err != nil {
		return err
	}
	l.setPosition(offset)
	return nil
}

// decode decodes one message of the catalog log. It logs an invalid record and returns false.
func (l *Log) decode(ctx context.Context, m *ydb.Message) (logged, bool) {
	l.metrics.records.Inc()
	r, err := decodeRecord(m.Data)
	if m.Codec != codec.Raw && err == nil {
		err = fmt.Errorf("%w: codec %d", errUnknownRecord, m.Codec)
	}
	if err != nil {
		l.metrics.skipped.Inc()
		l.logger.LogAttrs(ctx, slog.LevelError, "skipping an invalid catalog record",
			slog.Int64("offset", m.Offset), slog.Any("error", err))
		return logged{}, false
	}
	r.written = m.WriteTime
	return logged{offset: m.Offset, record: r, size: len(m.Data), producer: m.ProducerID, seqNo: m.SeqNo}, true
}

// applyRecord applies one record of the catalog log and calls Options.Watch. If this gateway wrote the record, it
// passes the outcome to the waiting caller.
func (l *Log) applyRecord(next *logged) {
	l.mu.Lock()
	o, changes := l.state.apply(next.offset, &next.record)
	l.position = next.offset + 1
	l.noteDrop(cmp.Or(o.Entry.Name, next.record.Name))
	l.noteLevel()
	l.policy.note(&next.record, next.size)
	due := l.policy.due()
	l.mu.Unlock()

	if next.record.Op == OpSettings {
		l.admission.notify()
	}
	l.publish(changes)
	l.noteFreed(&next.record, &o)
	if next.producer == l.producer {
		o.written = next.record.written
		l.appender.Complete(next.seqNo, o)
	}
	if due {
		l.requestSnapshot()
	}
}

// publish updates the queue gauge and passes the changes to Options.Watch.
func (l *Log) publish(changes []Change) {
	l.mu.RLock()
	queues := len(l.state.sorted)
	l.mu.RUnlock()
	l.metrics.queues.Set(float64(queues))
	if l.opts.Watch == nil {
		return
	}
	for i := range changes {
		l.opts.Watch(&changes[i])
	}
}

// noteDrop remembers when this gateway learned of an attempt to drop a queue's topic. It must wait for a while
// before it makes its own attempt. l.mu is held.
func (l *Log) noteDrop(name string) {
	e, deleting := l.state.deleting[name]
	switch {
	case !deleting:
		delete(l.dropsRead, name)
	case e.Announced+1 == l.position: // the record just applied is the announcement
		l.dropsRead[name] = time.Now()
	}
}

func (l *Log) requestSnapshot() {
	select {
	case l.trySnap <- struct{}{}:
	default:
	}
}

// Position returns the offset of the next record to be read from the catalog log.
func (v *View) Position() int64 {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.position
}

func (l *Log) setPosition(offset int64) {
	l.mu.Lock()
	l.position = offset
	l.mu.Unlock()
}

// setUp notes that the catalog log reader has reached the end of the log.
func (l *Log) setUp(ctx context.Context) {
	if l.tailLine.Reset() {
		l.logger.LogAttrs(ctx, slog.LevelInfo, "reading the catalog log again", slog.String("topic", l.topic))
		l.appender.RestartWait()
	}
	l.mu.Lock()
	l.admission.following = true
	l.updateReady()
	l.mu.Unlock()
	select {
	case <-l.admission.logRead:
	default:
		close(l.admission.logRead)
	}
	l.requestSnapshot()
}

func (l *Log) setDown(err error) {
	l.mu.Lock()
	l.admission.following = false
	l.down = fmt.Errorf("reading the catalog log: %w", err)
	l.mu.Unlock()
	l.metrics.ready.Set(0)
}

// noteFreed calls Options.PathsFreed if the record completes a deletion or the conversion of a legacy subscription. A
// rollback does not count: it frees only what the failed attempt took.
func (l *Log) noteFreed(r *Record, o *Outcome) {
	frees := r.Op == OpDeleted || r.Op == OpFreed || r.Op == OpRetired
	freed := frees && o.Verdict == Applied && o.Entry.Bound
	if freed && l.opts.PathsFreed != nil {
		l.opts.PathsFreed()
	}
}
