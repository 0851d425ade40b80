package topicclient_test

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testpipe"
	"sqsgate/internal/testing/testserver"
	"sqsgate/topicclient"
	"sqsgate/topicd"
	"sqsgate/topicd/store"
)

// restorable is a topic on a server that can return to a backup. Its driver reconnects.
type restorable struct {
	events
	disk   *vfs.MemFS
	marked bool // The server knows that it was restored.
	pipe   atomic.Pointer[testpipe.Listener]
}

func inRestores(t *testing.T, test func(t *testing.T, e *restorable)) {
	t.Helper()
	for profile, marked := range map[topicd.Profile]bool{testserver.NoProfile: true, topicd.ProfileCloud: false} {
		t.Run(string(profile), func(t *testing.T) {
			disk := vfs.NewMem()
			server := topicd.Options{Profile: profile, FS: disk, DataDir: "data"}
			runEvents(t, server, 1, func(t *testing.T, base events) {
				e := &restorable{events: base, disk: disk, marked: marked}
				e.listen()
				e.db = e.dial(func(ctx context.Context) (net.Conn, error) { return e.pipe.Load().Dial(ctx) })
				test(t, e)
			})
		})
	}
}

func (e *restorable) listen() {
	e.pipe.Store(testpipe.Listen())
	e.ListenOn(e.pipe.Load())
}

func (e *restorable) copyOf(disk vfs.FS) *vfs.MemFS {
	synctest.Wait()
	clone := vfs.NewMem()
	_, err := vfs.Clone(disk, clone, "/", "/")
	testcheck.Must(e.t, err)
	return clone
}

func (e *restorable) backUp() vfs.FS { return e.copyOf(e.disk) }

func (e *restorable) restore(backup vfs.FS) {
	testcheck.Elapse(time.Second)
	e.disk = e.copyOf(backup)
	if e.marked {
		testcheck.Must(e.t, store.MarkRestored(store.Options{FS: e.disk, Dir: "data"}, time.Time{}))
	}
	e.Restart(e.disk)
	e.listen()
	testcheck.Elapse(5 * time.Second) // The driver reconnects.
}

func (e events) mustRun(l *ledger) {
	e.t.Helper()
	testcheck.Must(e.t, e.runLedger(l, topicclient.ReaderOptions{}))
}

func TestPositionsAfterARestoreOfTheServer(t *testing.T) {
	t.Parallel()
	for _, grown := range []string{"", "x", "x y", "x y z"} { // to before, at and beyond the position
		t.Run(fmt.Sprintf("%q", grown), func(t *testing.T) {
			inRestores(t, func(t *testing.T, e *restorable) {
				l := newLedger(nil)
				e.write(0, "a")
				e.mustRun(l)
				e.write(0, "uncommitted")
				backup := e.backUp()
				e.write(0, "lost", "lost")
				e.mustRun(l)

				e.restore(backup)
				for body := range strings.FieldsSeq(grown) {
					e.write(0, body)
				}
				logger, log := newLogger()
				for range 2 {
					testcheck.Must(t, e.runLedger(l, topicclient.ReaderOptions{Logger: logger}))
				}
				e.write(0, "later")
				e.mustRun(l)
				l.wantBodies(t, strings.Join(strings.Fields("a uncommitted lost lost "+grown+" later"), " "))
				if log.Count("was restored", "position=2") != 1 {
					t.Errorf("got the log %s, want one warning", log)
				}
			})
		})
	}
}

// The children of a new split have the IDs of lost ones, and appear only after the reader has started again.
func TestPositionsOfLostPartitions(t *testing.T) {
	t.Parallel()
	inRestores(t, func(t *testing.T, e *restorable) {
		l := newLedger(nil)
		e.write(0, "a")
		backup := e.backUp() // It lacks the consumer.
		e.split(0)
		e.write(1, "lost", "lost")
		e.mustRun(l)

		e.restore(backup)
		e.write(0, "b")
		e.mustRun(l)
		e.split(0)
		e.write(1, "c", "d", "e")
		e.mustRun(l)
		l.wantBodies(t, "a lost lost b c d e")
	})
}

func TestRestoreAfterTheLastCountedMessageHasExpired(t *testing.T) {
	t.Parallel()
	inRestores(t, func(t *testing.T, e *restorable) {
		l := newLedger(nil)
		e.write(0, "a")
		e.mustRun(l)
		backup := e.backUp()
		e.write(0, "lost")
		e.mustRun(l)
		e.write(0, "expired")
		testcheck.Must(t, e.Control.Expire(eventsTopic))
		testcheck.Must(t, e.follow(topicclient.Follow, l))
		e.mustRun(l)

		e.restore(backup)
		e.write(0, "b", "c")
		e.mustRun(l)
		l.wantBodies(t, "a lost b c")
	})
}

// Both have been restored, and the commit is equal to the position, or ahead of it.
func TestRestoredDatabaseHasAPositionThatTheServerHasLost(t *testing.T) {
	t.Parallel()
	for _, grown := range []string{"x y", "x y z"} {
		inRestores(t, func(t *testing.T, e *restorable) {
			if !e.marked && grown == "x y" {
				return // The Reader trusts a commit on a server that claims to have lost nothing.
			}
			l := newLedger(nil)
			e.write(0, "a")
			backup := e.backUp()
			e.write(0, "lost", "lost")
			e.mustRun(l)
			dump := l.dump()

			e.restore(backup)
			e.write(0, strings.Fields(grown)...)
			e.mustRun(l)
			e.wantPositionError(e.runLedger(dump, topicclient.ReaderOptions{}), "has the position 1", "--to oldest")
			e.seek(0, 0)
			e.mustRun(dump)
			dump.wantBodies(t, grown)
		})
	}
}

// The handler's transaction for lost messages ends after the Reader has got the partition again.
func TestReaderRunsThroughARestore(t *testing.T) {
	t.Parallel()
	inRestores(t, func(t *testing.T, e *restorable) {
		l := newLedger(nil)
		e.write(0, "a")
		r := e.open(l.options())
		backup := e.backUp()
		handler := func(ctx context.Context, batch []topicclient.Received) error {
			if string(batch[0].Body) == "lost" {
				testcheck.Sleep(time.Minute)
			}
			return l.handler(r)(ctx, batch)
		}
		// Both lost messages must reach the handler.
		oneBatch := topicclient.BatchOptions{MaxWait: 100 * time.Millisecond}
		e.consume(r, topicclient.ConsumeOptions{Batch: oneBatch, Handler: handler})
		testcheck.Elapse(time.Second)
		e.write(0, "lost", "lost")
		e.restore(backup)
		e.write(0, "b", "c", "d")
		testcheck.Elapse(2 * time.Minute)
		l.wantBodies(t, "a lost lost b c d")
	})
}

func TestEachTopicOfAPathHasItsOwnPositions(t *testing.T) {
	t.Parallel()
	inRestores(t, func(t *testing.T, e *restorable) {
		l := newLedger(map[int64]int64{0: 1})
		e.write(0, "stored", "a")
		backup := e.backUp()
		r := e.open(l.options())
		time.AfterFunc(time.Second, func() {
			testcheck.Must(t, e.db.Topic().Drop(t.Context(), eventsTopic))
			consumer := topicoptions.CreateWithConsumer(topictypes.Consumer{Name: "analytics"})
			testcheck.Must(t, e.db.Topic().Create(t.Context(), eventsTopic, consumer))
			e.write(0, "b", "c", "d")
		})
		err := r.Consume(e.within(15*time.Minute), topicclient.ConsumeOptions{Handler: l.handler(r)})
		e.wantPositionError(err, "recreated", "start the reader again")
		e.close(r)
		e.mustRun(l)

		e.restore(backup)
		e.write(0, "e")
		e.mustRun(l)
		l.wantBodies(t, "a b c d e")
	})
}

func TestPositionMovesToOneTopicDespiteAFailure(t *testing.T) {
	t.Parallel()
	runEvents(t, topicd.Options{}, 1, func(t *testing.T, e events) {
		l := newLedger(map[int64]int64{0: 1})
		e.write(0, "stored", "a")
		opts := l.options()
		var failed atomic.Bool
		opts.Positions.Store = func(ctx context.Context, from, to topicclient.Position) error {
			if to.TopicID == "" && !failed.Swap(true) {
				return errSinkDown
			}
			return l.store(ctx, from, to)
		}
		r := e.open(opts)
		testcheck.Must(t, r.Consume(e.within(time.Minute), topicclient.ConsumeOptions{Handler: l.handler(r)}))
		e.close(r)

		testcheck.Must(t, e.db.Topic().Drop(t.Context(), eventsTopic))
		consumer := topicoptions.CreateWithConsumer(topictypes.Consumer{Name: "analytics"})
		testcheck.Must(t, e.db.Topic().Create(t.Context(), eventsTopic, consumer))
		e.write(0, "b", "c")
		e.mustRun(l)
		l.wantBodies(t, "a b c")
	})
}

func TestPositionWithoutATimeGetsOne(t *testing.T) {
	t.Parallel()
	for _, expired := range []bool{false, true} {
		inRestores(t, func(t *testing.T, e *restorable) {
			e.write(0, "stored")
			backup := e.backUp()
			e.write(0, "stored")
			if expired {
				testcheck.Must(t, e.Control.Expire(eventsTopic))
			}
			l := newLedger(map[int64]int64{0: 2})
			e.mustRun(l)

			e.restore(backup)
			e.write(0, "a", "b")
			e.mustRun(l)
			l.wantBodies(t, "a b")
		})
	}
}

func TestConsumerThatIsAddedAgainResumesDespiteStartAt(t *testing.T) {
	t.Parallel()
	inRestores(t, func(t *testing.T, e *restorable) {
		l := newLedger(nil)
		e.write(0, "early")
		backup := e.backUp()
		testcheck.Elapse(time.Minute)
		time.AfterFunc(time.Second, func() { e.write(0, "a") })
		testcheck.Must(t, e.runLedger(l, topicclient.ReaderOptions{StartAt: time.Now()}))

		e.restore(backup)
		e.write(0, "b")
		testcheck.Elapse(time.Minute)
		testcheck.Must(t, e.runLedger(l, topicclient.ReaderOptions{StartAt: time.Now()}))
		l.wantBodies(t, "a b")
	})
}
