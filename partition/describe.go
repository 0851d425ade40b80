package partition

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"sqsgate/internal/clock"
	"sqsgate/internal/ydb"
)

// A topic is described at most describeBurst times in a row, and then once per describeInterval, however
// many of its sessions fail. A describe call above that rate is delayed, not dropped.
const (
	describeInterval = 500 * time.Millisecond
	describeBurst    = 10
)

// description is one describe call that several callers may wait for.
type description struct {
	done   chan struct{}
	cancel context.CancelFunc
	m      *Map
	err    error
}

// fetch returns the partition map. If there is none yet, it retries DescribeTopic until that succeeds
// or ctx ends. On behalf of a Write (c is not nil), it gives up early if the server is overloaded.
func (t *topic) fetch(ctx context.Context, c *call) (*Map, error) {
	t.used.Store(clock.Steady(time.Now()))
	t.mu.RLock()
	m, dead := t.current, t.dead
	t.mu.RUnlock()
	if dead != nil {
		return nil, dead
	}
	if m != nil {
		return m, nil
	}
	earlier := "" // the last failure, which explains why ctx has ended
	for failures := 0; ; failures++ {
		m, err := t.refresh(ctx, nil)
		if err == nil || errors.Is(err, errEvicted) || errors.Is(err, ErrTopicGone) {
			return m, err
		}
		if ctx.Err() != nil || t.pool.aborted() {
			return nil, fmt.Errorf("%w: %w%s", ErrUnavailable, err, earlier)
		}
		if kind := classify(err); kind == failureBad || kind == failureFatal {
			return nil, denied(err)
		}
		if c != nil && overloaded(err) && c.past(time.Now(), overloadShare) {
			return nil, errServerOverload
		}
		earlier = "; an earlier attempt failed: " + err.Error()
		t.pool.backOff(ctx, failures)
	}
}

// renew refreshes the partition map in the background if it is older than the given age. This finds manually added
// partitions, which, unlike splits, make no write fail.
func (t *topic) renew(seen *Map, age time.Duration) {
	t.mu.RLock()
	old := time.Since(t.fetched) > age && t.pending == nil && t.current == seen
	t.mu.RUnlock()
	if old {
		_, _, _ = t.describe(seen) // a successful call updates t.current
	}
}

// refresh returns a partition map that was fetched later than the caller's map (seen), describing the topic once if
// needed. It may return an equal map when nothing has changed.
func (t *topic) refresh(ctx context.Context, seen *Map) (*Map, error) {
	d, m, err := t.describe(seen)
	if d == nil {
		return m, err
	}
	select {
	case <-d.done:
		return d.m, d.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// describe starts a describe call or joins the one in flight. If the current map is already newer than the caller's
// map (seen), it returns the current map instead.
func (t *topic) describe(seen *Map) (*description, *Map, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.dead != nil:
		return nil, nil, t.dead
	case t.current != nil && t.current != seen: // t.current is nil if the topic's state was recreated after the caller got its map.
		return nil, t.current, nil
	case t.pending != nil:
		return t.pending, nil, nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), ydb.ResponseTimeout)
	d := &description{done: make(chan struct{}), cancel: cancel}
	if !t.pool.running.tryGo(func() { t.runDescribe(ctx, d) }) {
		cancel()
		return nil, nil, fmt.Errorf("pool is closed: %w", ErrUnavailable)
	}
	t.pending = d // runDescribe needs mu to clear it
	return d, nil, nil
}

func (t *topic) runDescribe(ctx context.Context, d *description) {
	defer d.cancel()
	if t.pool.aborted() {
		d.cancel()
	}
	found, err := t.describeOnce(ctx)
	m := found.m
	switch {
	case err == nil:
		err = t.checkIdentity(m.topicID)
	case classify(err) == failureGone:
		err = fmt.Errorf("%w: %w", ErrTopicGone, err)
	}
	gone := errors.Is(err, ErrTopicGone)
	if gone {
		t.end(err)
	}
	t.mu.Lock()
	if t.dead == nil && err == nil {
		t.ends = found.ends
		t.quota = found.quota
		t.splitLimit = found.splitLimit
		t.noteLayout(&found)
		t.install(m)
		now := time.Now()
		for id, end := range found.ends {
			t.timelineOf(id).NoteEnd(end, now)
		}
	}
	if t.dead != nil {
		m, err = nil, t.dead
	}
	t.pending = nil
	t.mu.Unlock()
	switch {
	case err == nil:
		t.line.Reset()
	case !gone && t.line.ShouldLog(err):
		t.pool.opts.Logger.LogAttrs(ctx, slog.LevelWarn, "describe failed",
			slog.String("topic", t.path), slog.Any("error", err))
	}
	if err != nil {
		t.failure.Store(&timedError{err, time.Now()})
	}
	d.m, d.err = m, err
	close(d.done)
}

// described is what the pool keeps of a DescribeTopic response.
type described struct {
	m          *Map
	ends       map[int64]int64 // end offset by partition
	quota      quota
	splitLimit splitLimit
	fixed      bool      // the topic has no autopartitioning
	began      time.Time // when the describe call began
}

func (t *topic) describeOnce(ctx context.Context) (described, error) {
	if err := t.describes.Wait(ctx); err != nil {
		return described{}, err
	}
	began := time.Now()
	d, err := ydb.Describe(ctx, t.pool.topics, ydb.DescribeRequest{Path: t.path, Stats: true})
	if err != nil {
		return described{}, err
	}
	ends := make(map[int64]int64, len(d.Partitions))
	lastWrites := make(map[int64]int64)
	infos := make([]Info, len(d.Partitions))
	for i := range d.Partitions {
		p := &d.Partitions[i]
		ends[p.ID] = p.End
		if !p.Active && !p.LastWrite.IsZero() {
			lastWrites[p.ID] = p.LastWrite.UnixMilli()
		}
		infos[i] = Info{ID: p.ID, Active: p.Active, From: p.From, To: p.To, Parents: p.Parents, Children: p.Children}
	}
	m, err := newMap(infos)
	if err != nil {
		return described{}, fmt.Errorf("describing %s: %w", t.path, err)
	}
	m.lastWrites = lastWrites
	m.codecs = d.Topic.GetSupportedCodecs().GetCodecs()
	m.topicID = ydb.TopicID(d.Topic.GetSelf())

	return described{
		m:          m,
		ends:       ends,
		quota:      quota{d.Topic.GetPartitionWriteSpeedBytesPerSecond(), d.Topic.GetPartitionWriteBurstBytes()},
		splitLimit: splitLimit{ydb.SplitsByLoad(d.Topic), d.Topic.GetPartitioningSettings().GetMaxActivePartitions()},
		fixed:      !ydb.AutoPartitioned(d.Topic),
		began:      began,
	}, nil
}

// install makes m the current partition map and tells the writers of inactive partitions to pass their messages on to
// the child partitions. The caller holds mu.
func (t *topic) install(m *Map) {
	if t.current != nil && !ydb.SameTopic(t.current.topicID, m.topicID) {
		t.laneWrites.forget()
		clear(t.timelines)
	}
	t.current = m
	t.fetched = time.Now()
	for id, w := range t.writers {
		info, known := m.Info(id)
		if known && info.Active {
			w.configure()
			continue
		}
		delete(t.writers, id)
		t.retire(w, known)
	}
}
