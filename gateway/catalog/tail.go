package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"sqsgate/codec"
	"sqsgate/gateway/catalog/internal/scheme"
	snsentry "sqsgate/internal/sns/entry"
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

// tail reads and applies the catalog log until ctx ends.
func (c *Catalog) tail(ctx context.Context) {
	based := false // an initial state has been loaded
	replacedAt := int64(-1)
	for failures := 0; ; failures++ {
		caughtUp, err := c.followWatched(ctx, &based, &replacedAt)
		if ctx.Err() != nil {
			c.setDown(ctx.Err())
			return
		}
		if caughtUp {
			failures = 0
		}
		c.setDown(err)
		if errors.Is(err, errMisread) {
			continue
		}
		c.metrics.reconnects.Inc()
		if c.tailLine.ShouldLog(err) {
			c.logger.LogAttrs(ctx, slog.LevelWarn, "cannot read the catalog log; retrying",
				slog.String("topic", c.log), slog.Any("error", err))
		}
		if !scheme.Backoff(ctx, failures) {
			c.setDown(ctx.Err())
			return
		}
	}
}

// follow reads and applies the catalog log from the current position until an error occurs. If *based is false, the
// state in memory is not valid for that position, and follow first rebuilds it from the last snapshot.
func (c *Catalog) follow(ctx context.Context, based *bool) (caughtUp bool, err error) {
	var missing *assembly
	if !*based {
		if err := c.locate(ctx); err != nil {
			return false, err
		}
		if err := c.checkLog(ctx); err != nil {
			return false, err
		}
		missing = newAssembly(c.at())
	}

	position := c.at()
	reader, err := ydb.OpenReader(ctx, c.opts.Topics, ydb.ReadRequest{Path: c.log, Offset: position, Credit: tailCredit})
	if err != nil && !ydb.Retryable(err) {
		_ = c.identifyLog(ctx) // it ends Run if the log is lost; otherwise err is the better explanation
	}
	if err != nil {
		return false, err
	}
	defer reader.Close()
	if err := c.checkLog(ctx); err != nil {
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

		missing = c.applyMessages(ctx, messages, missing)
		if missing != nil && position >= end {
			c.baseWithoutSnapshot(ctx, missing, position)
			missing = nil
		}
		if c.takeMisread() {
			*based = false
			return caughtUp, errMisread
		}
		*based = missing == nil

		if position >= end && !caughtUp {
			caughtUp = true
			c.setUp(ctx)
		}

		var cost int64
		if messages, cost, err = reader.Read(); err != nil {
			return caughtUp, fmt.Errorf("reading %s at %d: %w", c.log, position, err)
		}
		reader.Grant(cost)
	}
}

// baseWithoutSnapshot rebuilds the state from the remaining records of a log that has no complete snapshot. end is the
// catalog log's end offset.
func (c *Catalog) baseWithoutSnapshot(ctx context.Context, missing *assembly, end int64) {
	if end > 0 {
		c.logger.LogAttrs(ctx, slog.LevelError, "the beginning of the catalog log is missing", slog.Int64("first", missing.from))
	}
	c.base(&record{}, missing.records)
	c.setPosition(end)
}

// applyMessages applies the catalog log's messages to the state. While no snapshot has been loaded, it buffers them in
// the given assembly instead. It returns that assembly, or nil once the state has been loaded.
func (c *Catalog) applyMessages(ctx context.Context, messages []ydb.Message, missing *assembly) *assembly {
	for i := range messages {
		if missing != nil && messages[i].Offset == 0 {
			c.base(&record{}, nil)
			missing = nil
		}
		l, ok := c.decode(ctx, &messages[i])
		switch {
		case missing == nil && ok:
			c.applyRecord(&l)
		case missing == nil:
			c.setPosition(messages[i].Offset + 1)
		case ok:
			if snapshot, rest := missing.add(l); snapshot != nil {
				c.base(snapshot, rest)
				c.setPosition(l.offset + 1)
				missing = nil
			}
		}
	}
	return missing
}

// takeMisread reports whether the catalog log must be read again because the wrong queue root or default consumer was
// assumed. It clears that flag.
func (c *Catalog) takeMisread() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	misread := c.state.misread
	c.state.misread = false
	return misread
}

// base loads a snapshot and applies the records that follow it.
func (c *Catalog) base(snapshot *record, rest []logged) {
	c.mu.Lock()
	changes := c.state.restore(snapshot)
	c.noteRetention(changes)
	c.noteLevel()
	clear(c.dropsRead)
	for name := range c.state.deleting {
		c.dropsRead[name] = time.Now()
	}
	c.position = snapshot.Upto
	c.policy = snapshotPolicy{after: c.opts.SnapshotAfter}
	c.mu.Unlock()
	c.admission.notify()
	c.publish(changes)
	for i := range rest {
		c.applyRecord(&rest[i])
	}
}

// locate ensures that the catalog log exists and sets the position to the offset of its last snapshot.
func (c *Catalog) locate(ctx context.Context) error {
	// The timeout lets Ready report the cause while the server is unreachable.
	ctx, cancel := context.WithTimeout(ctx, locateTimeout)
	defer cancel()
	if !c.readOnly {
		if err := c.ensureLog(ctx); err != nil {
			return err
		}
	}
	offset, err := c.server.Committed(ctx, c.log, logConsumer)
	if err != nil {
		return err
	}
	c.setPosition(offset)
	return nil
}

// decode decodes one message of the catalog log. It logs an invalid record and returns false.
func (c *Catalog) decode(ctx context.Context, m *ydb.Message) (logged, bool) {
	c.metrics.records.Inc()
	r, err := decodeRecord(m.Data)
	if m.Codec != codec.Raw && err == nil {
		err = fmt.Errorf("%w: codec %d", errUnknownRecord, m.Codec)
	}
	if err != nil {
		c.metrics.skipped.Inc()
		c.logger.LogAttrs(ctx, slog.LevelError, "skipping an invalid catalog record",
			slog.Int64("offset", m.Offset), slog.Any("error", err))
		return logged{}, false
	}
	r.written = m.WriteTime
	return logged{offset: m.Offset, record: r, size: len(m.Data), producer: m.ProducerID, seqNo: m.SeqNo}, true
}

// applyRecord applies one record of the catalog log and calls OnChange. If this gateway wrote the record, it passes the
// outcome to the waiting caller.
func (c *Catalog) applyRecord(l *logged) {
	c.mu.Lock()
	o, changes := c.state.apply(l.offset, &l.record)
	c.position = l.offset + 1
	c.noteDrop(cmp.Or(o.entry.Name, l.record.Name))
	c.noteRetention(changes)
	c.noteLevel()
	c.policy.note(&l.record, l.size)
	due := c.policy.due()
	c.mu.Unlock()

	if l.record.Op == opSettings {
		c.admission.notify()
	}
	c.publish(changes)
	c.noteFreed(&l.record, &o)
	if l.producer == c.producer {
		o.written = l.record.written
		c.appender.Complete(l.seqNo, o)
	}
	if due {
		c.requestSnapshot()
	}
}

// publish updates the queue gauge and passes the changes to OnChange or to the function of SNS.Watch.
func (c *Catalog) publish(changes []change) {
	c.mu.RLock()
	queues := len(c.state.sorted)
	c.mu.RUnlock()
	c.metrics.queues.Set(float64(queues))
	for i := range changes {
		changed := &c.opts.OnChange
		if snsentry.Is(changes[i].queue.Name) {
			changed = c.snsChanged.Load()
		}
		if changed != nil && *changed != nil {
			(*changed)(changes[i].queue, changes[i].deleted)
		}
	}
}

// noteDrop remembers when this gateway learned of an attempt to drop a queue's topic. It must wait for takeoverTime
// before it makes its own attempt. c.mu is held.
func (c *Catalog) noteDrop(name string) {
	e, deleting := c.state.deleting[name]
	switch {
	case !deleting:
		delete(c.dropsRead, name)
	case e.announced+1 == c.position: // the record just applied is the announcement
		c.dropsRead[name] = time.Now()
	}
}

func (c *Catalog) requestSnapshot() {
	select {
	case c.trySnap <- struct{}{}:
	default:
	}
}

func (c *Catalog) at() int64 {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.position
}

func (c *Catalog) setPosition(offset int64) {
	c.mu.Lock()
	c.position = offset
	c.mu.Unlock()
}

// setUp notes that the catalog log reader has reached the end of the log.
func (c *Catalog) setUp(ctx context.Context) {
	if c.tailLine.Reset() {
		c.logger.LogAttrs(ctx, slog.LevelInfo, "reading the catalog log again", slog.String("topic", c.log))
		c.appender.RestartWait()
	}
	c.mu.Lock()
	c.admission.following = true
	c.updateReady()
	c.mu.Unlock()
	select {
	case <-c.admission.logRead:
	default:
		close(c.admission.logRead)
	}
	c.requestSnapshot()
}

func (c *Catalog) setDown(err error) {
	c.mu.Lock()
	c.admission.following = false
	c.down = fmt.Errorf("reading the catalog log: %w", err)
	c.mu.Unlock()
	c.metrics.ready.Set(0)
}
