package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/internal/ydb"
)

const (
	tailCredit    = 8 << 20 // bytes the server may send ahead
	locateTimeout = 5 * time.Second
)

var errRebase = errors.New("the log has been cut behind our position")

// tail folds the log until ctx ends.
func (c *Catalog) tail(ctx context.Context) {
	based := false // position lies where the retained log allows to begin
	for failures := 0; ; failures++ {
		caughtUp, err := c.follow(ctx, &based)
		if ctx.Err() != nil {
			c.setDown(ctx.Err())
			return
		}
		if caughtUp {
			failures = 0
		}
		c.setDown(err)
		c.metrics.reconnects.Inc()
		if c.tailLine.News(err) {
			c.logger.LogAttrs(ctx, slog.LevelWarn, "catalogue log is not being followed, trying again",
				slog.String("topic", c.log), slog.Any("error", err))
		}
		if !sleep(ctx, failures) {
			c.setDown(ctx.Err())
			return
		}
	}
}

// follow reads from the position on until something breaks. based tells that the state
// is that of the position; without it the state is put together first.
func (c *Catalog) follow(ctx context.Context, based *bool) (caughtUp bool, err error) {
	if !*based {
		if err := c.locate(ctx); err != nil {
			return false, err
		}
	}
	position := c.at()
	reader, err := ydb.OpenReader(ctx, c.opts.Topics, ydb.ReadRequest{Path: c.log, Offset: position, Credit: tailCredit})
	if err != nil {
		return false, err
	}
	defer reader.Close()
	start, end := reader.Bounds()
	if start > position && *based {
		// Others have moved the snapshot on while this gateway was away.
		*based = false
		return false, errRebase
	}
	var missing *assembly
	if !*based {
		position = max(position, start)
		if missing = newAssembly(position); position == 0 {
			c.base(&record{}, nil)
			missing = nil
		}
	}
	for {
		if position >= end {
			if missing != nil {
				c.logger.LogAttrs(ctx, slog.LevelError, "the beginning of the catalogue log is missing", slog.Int64("first", missing.from))
				c.base(&record{Upto: position}, missing.records)
				missing = nil
			}
			if *based = true; !caughtUp {
				caughtUp = true
				if c.tailLine.Over() {
					c.logger.LogAttrs(ctx, slog.LevelInfo, "catalogue log is followed", slog.String("topic", c.log))
				}
				c.setUp()
			}
		}
		messages, cost, err := reader.Read()
		if err != nil {
			return caughtUp, fmt.Errorf("reading %s at %d: %w", c.log, position, err)
		}
		for i := range messages {
			position = messages[i].Offset + 1
			l, ok := c.decode(ctx, &messages[i])
			switch {
			case missing == nil && ok:
				c.fold(&l)
			case missing == nil:
				c.setPosition(position)
			case ok:
				if snapshot, rest := missing.add(l); snapshot != nil {
					c.base(snapshot, rest)
					missing = nil
					c.setPosition(position)
				}
			}
		}
		if missing == nil {
			*based = true
		}
		reader.Grant(cost)
	}
}

// base begins with the state of a snapshot and the records behind it.
func (c *Catalog) base(snapshot *record, rest []logged) {
	c.mu.Lock()
	changes := c.state.restore(snapshot)
	clear(c.dropsRead)
	for name := range c.state.deleting {
		c.dropsRead[name] = time.Now()
	}
	c.position = snapshot.Upto
	c.policy = snapshotPolicy{after: c.opts.SnapshotAfter}
	c.mu.Unlock()
	c.tell(changes)
	for i := range rest {
		c.fold(&rest[i])
	}
}

// locate makes sure that the log exists and sets the position to its snapshot.
func (c *Catalog) locate(ctx context.Context) error {
	// A limit, so that Ready can say what is wrong while the server is away.
	ctx, cancel := context.WithTimeout(ctx, locateTimeout)
	defer cancel()
	if err := c.ensureLog(ctx); err != nil {
		return err
	}
	offset, err := c.server.committed(ctx, c.log, logConsumer)
	if err != nil {
		return err
	}
	c.setPosition(offset)
	return nil
}

// catchUp waits until all is folded that the log has now: another gateway may have answered for a
// change that this one has not heard of.
func (c *Catalog) catchUp(ctx context.Context) error {
	if err := c.await(ctx); err != nil {
		return err
	}
	end, err := c.server.end(ctx, c.log)
	if err != nil {
		return err
	}
	if c.AwaitPosition(ctx, end); c.at() < end {
		return unavailable(ctx.Err())
	}
	return nil
}

// decode reads one message of the log; what is no record is passed over.
func (c *Catalog) decode(ctx context.Context, m *ydb.Message) (logged, bool) {
	c.metrics.records.Inc()
	r, err := decodeRecord(m.Data)
	if m.Codec != codec.Raw && err == nil {
		err = fmt.Errorf("%w: codec %d", errUnknownRecord, m.Codec)
	}
	if err != nil {
		c.metrics.skipped.Inc()
		c.logger.LogAttrs(ctx, slog.LevelError, "catalogue record is skipped",
			slog.Int64("offset", m.Offset), slog.Any("error", err))
		return logged{}, false
	}
	r.written = m.WriteTime
	return logged{offset: m.Offset, record: r, size: len(m.Data), producer: m.ProducerID, seqNo: m.SeqNo}, true
}

// fold applies one record of the log, tells OnChange, and answers its writer if that is
// this gateway.
func (c *Catalog) fold(l *logged) {
	c.mu.Lock()
	o, changes := c.state.apply(l.offset, &l.record)
	c.position = l.offset + 1
	c.noteDrop(cmp.Or(o.entry.Name, l.record.Name))
	c.policy.note(&l.record, l.size)
	due := c.policy.due()
	c.mu.Unlock()

	c.tell(changes)
	c.noteFreed(&l.record, &o)
	if l.producer == c.producer {
		c.appender.answer(l.seqNo, o)
	}
	if due {
		c.askSnapshot()
	}
}

// tell passes changes on.
func (c *Catalog) tell(changes []change) {
	c.mu.RLock()
	queues := len(c.state.queues)
	c.mu.RUnlock()
	c.metrics.queues.Set(float64(queues))
	if c.opts.OnChange == nil {
		return
	}
	for i := range changes {
		c.opts.OnChange(changes[i].queue, changes[i].deleted)
	}
}

// noteDrop remembers when the announcement of a drop was read. c.mu is held.
func (c *Catalog) noteDrop(name string) {
	e, deleting := c.state.deleting[name]
	switch {
	case !deleting:
		delete(c.dropsRead, name)
	case e.announced+1 == c.position: // this record's
		c.dropsRead[name] = time.Now()
	}
}

func (c *Catalog) askSnapshot() {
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

func (c *Catalog) setUp() {
	c.mu.Lock()
	c.down = nil
	c.mu.Unlock()
	c.metrics.ready.Set(1)
	select {
	case <-c.caughtUp:
	default:
		close(c.caughtUp)
	}
	c.askSnapshot()
}

func (c *Catalog) setDown(err error) {
	c.mu.Lock()
	c.down = fmt.Errorf("following the catalogue log: %w", err)
	c.mu.Unlock()
	c.metrics.ready.Set(0)
}

// logSpeed of the log's topic, bytes per second. Callers wait behind a snapshot, which has megabytes where
// there are thousands of queues.
const logSpeed = 10 << 20

// ensureLog makes the log's topic and its consumer if they are missing. One
// partition for ever: order over all records is what makes it a catalogue. Nothing
// behind the consumer's offset is removed, or, where the server cannot do that, not
// for long enough to write it again.
func (c *Catalog) ensureLog(ctx context.Context) error {
	wanted := &ydb.WantedTopic{
		Request: &Ydb_Topic.CreateTopicRequest{
			Path:                 c.log,
			PartitioningSettings: &Ydb_Topic.PartitioningSettings{MinActivePartitions: 1},
		},
		Consumer: logConsumer, Speeds: []int64{logSpeed, 1 << 20, 0},
		Keeps: ydb.StateKeeps(),
	}
	maker, log := new(ydb.TopicMaker), topicMaker{c.server}
	topic, err := c.server.describe(ctx, c.log)
	if err == nil && topic == nil {
		if _, err := maker.Create(ctx, log, wanted, c.logger); err != nil {
			return err
		}
		topic, err = c.server.describe(ctx, c.log)
	}
	if err != nil {
		return err
	}
	if topic, err = maker.Protect(ctx, log, wanted, topic, c.logger); err != nil {
		return retryChanging(err)
	}
	c.logKept.Store(int64(ydb.KeptFor(topic, logConsumer)))
	return nil
}
