package topicclient_test

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	topicapi "sqsgate/internal/ydb"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

// ledger is a sink that stores its positions with its messages.
type ledger struct {
	tally
	down atomic.Bool // for Load and Store

	positionsMu sync.Mutex
	positions   map[positionKey]topicclient.Position
}

type positionKey struct {
	topic, topicID, consumer string
	partition                int64
}

func keyOf(p topicclient.Position) positionKey {
	return positionKey{p.Topic, p.TopicID, p.Consumer, p.Partition}
}

// newLedger returns a ledger whose positions have neither a TopicID nor a time.
func newLedger(next map[int64]int64) *ledger {
	l := &ledger{positions: map[positionKey]topicclient.Position{}}
	for partition, offset := range next {
		p := topicclient.Position{Topic: eventsTopic, Consumer: "analytics", Partition: partition, Next: offset}
		l.positions[keyOf(p)] = p
	}
	return l
}

// dump returns a ledger with the same positions, and without messages.
func (l *ledger) dump() *ledger { return &ledger{positions: maps.Clone(l.positions)} }

func (l *ledger) options() topicclient.ReaderOptions {
	return topicclient.ReaderOptions{Positions: topicclient.Positions{Load: l.load, Store: l.store}}
}

func (l *ledger) load(_ context.Context, p *topicclient.Position) error {
	if l.down.Load() {
		return errSinkDown
	}
	l.positionsMu.Lock()
	defer l.positionsMu.Unlock()
	if stored, found := l.positions[keyOf(*p)]; found {
		*p = stored
	}
	return nil
}

func (l *ledger) store(_ context.Context, from, to topicclient.Position) error {
	if l.down.Load() {
		return errSinkDown
	}
	l.positionsMu.Lock()
	defer l.positionsMu.Unlock()
	if stored := l.positions[keyOf(to)]; stored.Next != from.Next || !stored.WrittenAt.Equal(from.WrittenAt) {
		return errors.New("the position has changed")
	}
	if to.WrittenAt.Unix() < 0 || to.Partition < 0 || to.Partition > math.MaxInt32 { // These are the limits of a table in MySQL.
		return errors.New("a value does not fit its column")
	}
	l.positions[keyOf(to)] = to
	return nil
}

// next returns the positions that are not 0, by partition, without the mark of the first start.
func (l *ledger) next() map[int64]int64 {
	l.positionsMu.Lock()
	defer l.positionsMu.Unlock()
	next := map[int64]int64{}
	for _, p := range l.positions {
		if p.Next > 0 && p.Partition != math.MaxInt32 {
			next[p.Partition] = p.Next
		}
	}
	return next
}

// handler stores the batches of one partition.
func (l *ledger) handler(r *topicclient.Reader) func(context.Context, []topicclient.Received) error {
	return func(ctx context.Context, batch []topicclient.Received) error {
		if slices.Contains(bodiesOf(batch), "bad") {
			return errConstraint
		}
		from, to := r.PositionChange(batch[len(batch)-1])
		err := l.store(ctx, from, to)
		if err == nil {
			l.add(batch...)
		}
		return err
	}
}

// follow calls Follow or Rewind.
func (e events) follow(call func(context.Context, topicclient.ReaderOptions) error, l *ledger) error {
	testcheck.Elapse(time.Second) // The last session ends.
	return call(e.t.Context(), topicclient.ReaderOptions{Driver: e.db, Topic: eventsTopic, Consumer: "analytics", Positions: l.options().Positions})
}

// seek moves the stopped reader in a partition.
func (e events) seek(partition, offset int64) {
	e.t.Helper()
	testcheck.Elapse(time.Second)
	testcheck.Must(e.t, e.db.Topic().CommitOffset(e.t.Context(), eventsTopic, partition, "analytics", offset))
}

func skipMessage(context.Context, topicclient.Received, error) error { return nil }

// runLedger consumes for a minute with a new reader.
func (e events) runLedger(l *ledger, opts topicclient.ReaderOptions) error {
	opts.Positions = l.options().Positions
	r := e.open(opts)
	defer e.close(r)
	return r.Consume(e.within(time.Minute), topicclient.ConsumeOptions{Handler: l.handler(r), BadMessage: skipMessage, Undecodable: skipMessage})
}

func (e events) wantPositionError(err error, texts ...string) {
	e.t.Helper()
	if !errors.Is(err, topicclient.ErrPosition) || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(err.Error(), text) }) {
		e.t.Errorf("got %v, want ErrPosition with %q", err, texts)
	}
}

func TestReaderResumesAtStoredPositionsAcrossSplits(t *testing.T) {
	t.Parallel()
	inReaderProfiles(t, 1, func(t *testing.T, e events) {
		e.write(0, "stored", "stored")
		e.split(0)
		e.write(1, "stored", "a")
		e.split(1)
		e.write(3, "b")
		sent := e.downloads()
		l := newLedger(map[int64]int64{0: 2, 1: 1})
		testcheck.Must(t, e.runLedger(l, topicclient.ReaderOptions{}))
		l.wantBodies(t, "a b")
		if sent.Load() != 14 { // The last stored message of each position is read for its time.
			t.Errorf("%d bytes were downloaded, want 14", sent.Load())
		}
		e.mustRun(l)
		if sent.Load() != 14 {
			t.Errorf("%d bytes were downloaded after a clean stop, want no more", sent.Load())
		}
		e.wantUnread(topicclient.ReaderOptions{})
	})
}

func TestPositionBehindTheCommitEndsTheReader(t *testing.T) {
	t.Parallel()
	inReaderProfiles(t, 1, func(t *testing.T, e events) {
		e.write(0, "a", "b")
		e.split(0)
		testcheck.Must(t, e.runLedger(newLedger(nil), topicclient.ReaderOptions{}))
		e.write(1, "c")
		for _, restored := range []*ledger{newLedger(nil), newLedger(map[int64]int64{0: 1})} {
			e.wantPositionError(e.runLedger(restored, topicclient.ReaderOptions{}), "partition 0", "up to 2", "readers seek /local/events analytics --to oldest", "call Follow")
			restored.wantBodies(t, "")
		}
		e.wantPositionError(e.runLedger(newLedger(map[int64]int64{0: 2, 1: 2}), topicclient.ReaderOptions{}), "partition 1", "ends at 1")

		// The topic has removed what the restored database lacks.
		testcheck.Must(t, e.Control.Expire(eventsTopic))
		e.write(1, "d")
		l := newLedger(map[int64]int64{0: 1})
		e.wantPositionError(e.runLedger(l, topicclient.ReaderOptions{}), "partition 0", "then call Follow to go on without the messages below 2")
		l.wantBodies(t, "")

		testcheck.Must(t, e.follow(topicclient.Follow, l))
		testcheck.Must(t, e.runLedger(l, topicclient.ReaderOptions{}))
		l.wantBodies(t, "d")
	})
}

// Another session has the grandparent, and has not noticed the restore of the database.
func TestChildDoesNotOvertakeARestoredAncestor(t *testing.T) {
	t.Parallel()
	inReaderProfiles(t, 1, func(t *testing.T, e events) {
		e.write(0, "a", "b")
		e.split(0)
		e.split(1)
		e.mustRun(newLedger(nil))
		e.write(3, "c")

		other, err := topicapi.OpenCommitSession(t.Context(), e.Conn.Topics(), topicapi.CommitRequest{
			Path: eventsTopic, Consumer: "analytics", Partitions: []int64{0}, Changed: func() {},
		})
		testcheck.Must(t, err)
		defer other.Close()
		testcheck.Elapse(time.Second)

		l := newLedger(map[int64]int64{0: 1})
		e.wantPositionError(e.runLedger(l, topicclient.ReaderOptions{}), "partition 0")
		l.wantBodies(t, "")
	})
}

func TestFollowAndRewind(t *testing.T) {
	t.Parallel()
	inReaderProfiles(t, 3, func(t *testing.T, e events) {
		l := newLedger(nil)
		e.write(0, "a")
		e.write(1, "b")
		e.mustRun(l)
		e.write(0, "skipped", "c")
		e.write(2, "skipped")
		e.seek(0, 2)
		e.seek(1, 0) // as after a crash before the commit
		e.seek(2, 1)
		e.wantPositionError(e.runLedger(l, topicclient.ReaderOptions{}), "after a seek or a skip", "call Follow")

		for range 2 {
			testcheck.Must(t, e.follow(topicclient.Follow, l))
		}
		l = l.dump()
		e.mustRun(l)
		l.wantBodies(t, "c")

		e.seek(0, 1)
		testcheck.Must(t, e.follow(topicclient.Rewind, l))
		e.mustRun(l)
		l.wantBodies(t, "c skipped c")

		e.open(l.options())
		if err := e.follow(topicclient.Rewind, l); err == nil || !strings.Contains(err.Error(), "connected") {
			t.Errorf("got %v, want a refusal while the reader is connected", err)
		}
	})
}

func TestEmptyDatabaseIsWarnedOfRemovedMessagesOnce(t *testing.T) {
	t.Parallel()
	inReaderProfiles(t, 1, func(t *testing.T, e events) {
		e.write(0, "a", "b")
		testcheck.Must(t, e.runLedger(newLedger(nil), topicclient.ReaderOptions{}))
		testcheck.Must(t, e.Control.Expire(eventsTopic))

		logger, log := newLogger()
		l := newLedger(nil)
		for range 2 {
			testcheck.Must(t, e.runLedger(l, topicclient.ReaderOptions{Logger: logger}))
		}
		if log.Count("have expired", "partition=0 position=0 start=2") != 1 {
			t.Errorf("got the log %s, want one warning", log)
		}
	})
}

func TestNewConsumerWithPositionsBeginsSilentlyAfterRemovedMessages(t *testing.T) {
	t.Parallel()
	inReaderProfiles(t, 1, func(t *testing.T, e events) {
		e.write(0, "removed")
		e.split(0)
		e.write(1, "removed")
		testcheck.Must(t, e.Control.Expire(eventsTopic))

		logger, log := newLogger()
		l := newLedger(nil)
		for _, body := range []string{"a", "b"} {
			e.write(1, body)
			testcheck.Must(t, e.runLedger(l, topicclient.ReaderOptions{Consumer: "new", AddConsumer: true, Logger: logger}))
		}
		l.wantBodies(t, "a b")
		if log.String() != "" {
			t.Errorf("got the log %s, want none", log)
		}
	})
}

func TestBatchWithoutAByteLimit(t *testing.T) {
	t.Parallel()
	runEvents(t, topicd.Options{}, 1, func(t *testing.T, e events) {
		e.write(0, "a", "b")
		l := newLedger(nil)
		r := e.open(l.options())
		defer e.close(r)
		testcheck.Must(t, r.Consume(e.within(time.Minute), topicclient.ConsumeOptions{Handler: l.handler(r), Batch: topicclient.BatchOptions{MaxBytes: math.MaxInt}}))
		l.wantBodies(t, "a b")
	})
}

func TestRestoreIsNoticedByARunningReader(t *testing.T) {
	t.Parallel()
	runEvents(t, topicd.Options{}, 1, func(t *testing.T, e events) {
		e.write(0, "a", "b")
		l := newLedger(nil)
		time.AfterFunc(time.Second, func() {
			l.positionsMu.Lock()
			clear(l.positions)
			l.positionsMu.Unlock()
			e.write(0, "c")
		})
		e.wantPositionError(e.runLedger(l, topicclient.ReaderOptions{}), "fallen from 2 to 0", "--to oldest")
		l.wantBodies(t, "a b")
		e.wantUnread(topicclient.ReaderOptions{}, "c")
	})
}

// Each partition ends with a message that the handler never stores.
func TestUnhandledMessagesLeaveNoGap(t *testing.T) {
	t.Parallel()
	inReaderProfiles(t, 4, func(t *testing.T, e events) {
		e.write(3, "before the start")
		e.split(3)
		testcheck.Elapse(time.Minute)
		l := newLedger(nil)
		testcheck.Must(t, e.runLedger(l, topicclient.ReaderOptions{StartAt: time.Now()}))

		e.write(0, "a", "bad")
		e.writeCorrupt(1)
		other := codec.Recipient{Topic: eventsTopic, Consumer: "other", SentMillis: time.Now().UnixMilli(), ProducerPrefix: "redrive", SeqNo: 1}
		testserver.Write(t, e.Conn, eventsTopic, 2, "redrive/2", codec.WithRecipient(codec.Record{Codec: codec.Raw, Data: []byte("copy")}, other))
		for range 2 {
			testcheck.Must(t, e.runLedger(l, topicclient.ReaderOptions{}))
		}
		l.wantBodies(t, "a")
		if want := map[int64]int64{0: 2, 1: 1, 2: 1, 3: 1}; !maps.Equal(l.next(), want) {
			t.Errorf("got the positions %v, want %v", l.next(), want)
		}
	})
}

func TestPositionsSurviveFailuresOfTheDatabase(t *testing.T) {
	t.Parallel()
	runEvents(t, topicd.Options{}, 1, func(t *testing.T, e events) {
		l := newLedger(nil)
		outage := func() {
			l.down.Store(true)
			time.AfterFunc(10*time.Second, func() { l.down.Store(false) })
		}
		e.Control.OnCommit(func(c topicd.CommitEvent) {
			if position := l.next()[0]; c.New > position {
				t.Errorf("offset %d is committed at the position %d", c.New, position)
			}
		})
		e.write(0, "a", "b")
		outage()
		r := e.open(l.options())
		e.consume(r, topicclient.ConsumeOptions{
			Handler: func(ctx context.Context, batch []topicclient.Received) error {
				defer outage()
				return errors.Join(l.handler(r)(ctx, batch), errSinkDown) // The transaction commits, but its response is lost.
			},
			Undecodable: func(context.Context, topicclient.Received, error) error {
				if len(l.all()) == 2 {
					l.add(topicclient.Received{Body: []byte("skipped")})
					outage()
				}
				return nil
			},
		})
		testcheck.Elapse(time.Minute)
		e.writeCorrupt(0)
		testcheck.Elapse(time.Minute)
		l.wantBodies(t, "a b skipped")
		if position := l.next()[0]; position != 3 {
			t.Errorf("the position is %d, want 3", position)
		}
	})
}

func TestLoopResumesAtStoredPositions(t *testing.T) {
	t.Parallel()
	runEvents(t, topicd.Options{}, 2, func(t *testing.T, e events) {
		e.write(0, "stored", "a")
		e.writeCorrupt(0)
		l := newLedger(map[int64]int64{0: 1})
		r := e.open(l.options())
		for batch, err := range r.Batches(e.within(time.Minute), topicclient.BatchOptions{}) {
			if err == nil {
				testcheck.Must(t, l.handler(r)(t.Context(), batch))
			}
		}
		e.close(r)
		testcheck.Must(t, e.runLedger(l, topicclient.ReaderOptions{}))
		l.wantBodies(t, "a")
		e.wantRefused(topicclient.ReaderOptions{Positions: topicclient.Positions{Load: l.load}}, "needs both Load and Store")
	})
}
