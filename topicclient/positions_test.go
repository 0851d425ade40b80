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
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

// ledger is a sink that stores its positions with its messages.
type ledger struct {
	tally
	down atomic.Bool // for Load and Store

	positionsMu sync.Mutex
	next        map[int64]int64
}

func newLedger(next map[int64]int64) *ledger {
	l := &ledger{next: map[int64]int64{}}
	maps.Copy(l.next, next)
	return l
}

func (l *ledger) options() topicclient.ReaderOptions {
	return topicclient.ReaderOptions{Positions: topicclient.Positions{Load: l.load, Store: l.store}}
}

func (l *ledger) load(_ context.Context, partition int64) (int64, error) {
	if l.down.Load() {
		return 0, errSinkDown
	}
	l.positionsMu.Lock()
	defer l.positionsMu.Unlock()
	return l.next[partition], nil
}

func (l *ledger) store(_ context.Context, partition, next int64) error {
	if l.down.Load() {
		return errSinkDown
	}
	l.set(partition, next)
	return nil
}

func (l *ledger) set(partition, next int64) {
	l.positionsMu.Lock()
	defer l.positionsMu.Unlock()
	l.next[partition] = next
}

func (l *ledger) handle(_ context.Context, batch []topicclient.Received) error {
	if slices.Contains(bodiesOf(batch), "bad") {
		return errConstraint
	}
	for _, m := range batch {
		l.set(m.Partition, m.Offset+1)
	}
	l.add(batch...)
	return nil
}

func skipMessage(context.Context, topicclient.Received, error) error { return nil }

// runLedger consumes for a minute with a new reader.
func (e events) runLedger(l *ledger, opts topicclient.ReaderOptions) error {
	opts.Positions = l.options().Positions
	r := e.open(opts)
	defer e.close(r)
	return r.Consume(e.within(time.Minute), topicclient.ConsumeOptions{Handler: l.handle, BadMessage: skipMessage, Undecodable: skipMessage})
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
		if sent.Load() != 2 {
			t.Errorf("%d bytes were downloaded, want 2", sent.Load())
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
			e.wantPositionError(e.runLedger(restored, topicclient.ReaderOptions{}), "partition 0", "up to 2", "readers seek QUEUE analytics --to oldest")
			restored.wantBodies(t, "")
		}
		e.wantPositionError(e.runLedger(newLedger(map[int64]int64{0: 2, 1: 2}), topicclient.ReaderOptions{}), "partition 1", "ends at 1")

		// The topic has removed what the restored database lacks.
		testcheck.Must(t, e.Control.Expire(eventsTopic))
		e.write(1, "d")
		l := newLedger(map[int64]int64{0: 1})
		e.wantPositionError(e.runLedger(l, topicclient.ReaderOptions{}), "partition 0", "removed the messages below 2")
		l.wantBodies(t, "")

		l.set(0, 2)
		testcheck.Must(t, e.runLedger(l, topicclient.ReaderOptions{}))
		l.wantBodies(t, "d")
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
		r := e.open(topicclient.ReaderOptions{})
		defer e.close(r)
		l := newLedger(nil)
		testcheck.Must(t, r.Consume(e.within(time.Minute), topicclient.ConsumeOptions{Handler: l.handle, Batch: topicclient.BatchOptions{MaxBytes: math.MaxInt}}))
		l.wantBodies(t, "a b")
	})
}

func TestRestoreIsNoticedByARunningReader(t *testing.T) {
	t.Parallel()
	runEvents(t, topicd.Options{}, 1, func(t *testing.T, e events) {
		e.write(0, "a", "b")
		l := newLedger(nil)
		time.AfterFunc(time.Second, func() {
			l.set(0, 1)
			e.write(0, "c")
		})
		e.wantPositionError(e.runLedger(l, topicclient.ReaderOptions{}), "has the position 1, but is finished up to 2")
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
		if want := map[int64]int64{0: 2, 1: 1, 2: 1, 3: 1}; !maps.Equal(l.next, want) {
			t.Errorf("got the positions %v, want %v", l.next, want)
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
			if position, err := l.load(t.Context(), 0); err != nil || c.New > position {
				t.Errorf("offset %d is committed at the position %d, %v", c.New, position, err)
			}
		})
		e.write(0, "a", "b")
		outage()
		e.consume(e.open(l.options()), topicclient.ConsumeOptions{
			Handler: func(ctx context.Context, batch []topicclient.Received) error {
				defer outage()
				return errors.Join(l.handle(ctx, batch), errSinkDown) // The transaction commits, but its response is lost.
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
		if position, _ := l.load(t.Context(), 0); position != 3 {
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
				testcheck.Must(t, l.handle(t.Context(), batch))
			}
		}
		e.close(r)
		testcheck.Must(t, e.runLedger(l, topicclient.ReaderOptions{}))
		l.wantBodies(t, "a")
		e.wantRefused(topicclient.ReaderOptions{Positions: topicclient.Positions{Load: l.load}}, "needs both Load and Store")
	})
}
