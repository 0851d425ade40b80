package topicclient_test

import (
	"context"
	"maps"
	"math"
	"regexp"
	"sync"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"

	"sqsgate/internal/testing/testcheck"
	topicapi "sqsgate/internal/ydb"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

// removeStartTime does what the command "readers seek" does after it has moved the reader back.
func (e events) removeStartTime() {
	e.t.Helper()
	change := topicoptions.AlterConsumerWithReadFrom("analytics", time.Unix(0, 0))
	testcheck.Must(e.t, e.db.Topic().Alter(e.t.Context(), eventsTopic, change))
}

func TestRestoreIsNoticedInAQuietPartition(t *testing.T) {
	t.Parallel()
	runEvents(t, topicd.Options{}, 1, func(t *testing.T, e events) {
		e.write(0, "a", "b")
		l := newLedger(nil)
		logger, log := newLogger()
		r := e.open(topicclient.ReaderOptions{Positions: l.options().Positions, Logger: logger})
		consume := func(d time.Duration) error {
			return r.Consume(e.within(d), topicclient.ConsumeOptions{Handler: l.handler(r)})
		}
		testcheck.Must(t, consume(10*time.Minute+time.Second))
		if log.String() != "" {
			t.Errorf("a healthy reader has logged %s", log)
		}

		l.down.Store(true)
		testcheck.Must(t, consume(time.Minute))
		l.positionsMu.Lock()
		clear(l.positions)
		l.positionsMu.Unlock()
		l.down.Store(false)
		e.wantPositionError(consume(time.Minute), "fallen from 2 to 0", "--to oldest")
	})
}

func TestRestoreIsNoticedInAPartitionThatIsNewerThanTheBackup(t *testing.T) {
	t.Parallel()
	inReaderProfiles(t, 1, func(t *testing.T, e events) {
		l := newLedger(nil)
		e.mustRun(l)
		backup := l.dump()
		e.split(0)
		e.write(1, "a", "b")
		e.mustRun(l)
		testcheck.Must(t, e.Control.Expire(eventsTopic))

		err := e.runLedger(backup, topicclient.ReaderOptions{})
		e.wantPositionError(err, "partition 1", "without the messages below 2")
	})
}

// The parent's messages have expired, so only the child reveals that the database is empty.
func TestReaderStoresNothingInADatabaseThatAwaitsItsRestore(t *testing.T) {
	t.Parallel()
	inReaderProfiles(t, 1, func(t *testing.T, e events) {
		l := newLedger(nil)
		e.write(0, "a")
		e.split(0)
		e.mustRun(l)
		testcheck.Must(t, e.Control.Expire(eventsTopic))
		e.write(2, "b")
		e.mustRun(l)

		empty := newLedger(nil)
		e.wantPositionError(e.runLedger(empty, topicclient.ReaderOptions{}), "partition 2")
		if len(empty.positions) > 0 {
			t.Errorf("the reader has stored %v", empty.positions)
		}
	})
}

// Partition 0 gets no message between the start time and the backup.
func TestSeekAfterARestoreRevealsNothingBeforeStartAt(t *testing.T) {
	t.Parallel()
	inReaderProfiles(t, 2, func(t *testing.T, e events) {
		e.write(0, "early", "early")
		e.write(1, "early")
		testcheck.Elapse(time.Minute)
		startAt := time.Now()
		testcheck.Elapse(time.Minute)
		e.write(1, "a")
		l := newLedger(nil)
		logger, log := newLogger()
		testcheck.Must(t, e.runLedger(l, topicclient.ReaderOptions{StartAt: startAt, Logger: logger}))
		if log.String() != "" {
			t.Errorf("a healthy reader has logged %s", log)
		}
		backup := l.dump()
		e.write(0, "b")
		e.mustRun(l)
		l.wantBodies(t, "a b")

		e.wantPositionError(e.runLedger(backup, topicclient.ReaderOptions{StartAt: startAt}), "--to oldest")
		e.seek(0, 0)
		e.seek(1, 0)
		e.removeStartTime()
		e.mustRun(backup)
		backup.wantBodies(t, "b")
	})
}

func TestRemedyForABackupWithoutPositionsNamesStartAt(t *testing.T) {
	t.Parallel()
	inReaderProfiles(t, 1, func(t *testing.T, e events) {
		testcheck.Elapse(1100 * time.Millisecond)
		e.write(0, "early")
		testcheck.Elapse(100 * time.Millisecond)
		opts := topicclient.ReaderOptions{StartAt: time.Now()}
		e.write(0, "a")
		testcheck.Must(t, e.runLedger(newLedger(nil), opts))

		empty := newLedger(nil)
		err := e.runLedger(empty, opts)
		e.wantPositionError(err, "and then call Follow")
		to, err := time.Parse(time.RFC3339Nano, regexp.MustCompile(`--to ([^"]*)"`).FindStringSubmatch(err.Error())[1])
		testcheck.Must(t, err)
		offset, err := topicapi.SourceOf(e.Conn.Topics(), eventsTopic, 0).FirstSince(t.Context(), 0, to, 2)
		testcheck.Must(t, err)
		e.seek(0, offset)
		e.removeStartTime()
		testcheck.Must(t, e.follow(topicclient.Follow, empty))
		e.mustRun(empty)
		empty.wantBodies(t, "a")
	})
}

func TestRunningReaderNamesStartAtIfTheBackupPrecedesItsFirstStart(t *testing.T) {
	t.Parallel()
	for _, keepsMark := range []bool{true, false} {
		runEvents(t, topicd.Options{}, 1, func(t *testing.T, e events) {
			startAt := time.Now()
			e.write(0, "a")
			l := newLedger(nil)
			r := e.open(topicclient.ReaderOptions{Positions: l.options().Positions, StartAt: startAt})
			testcheck.Must(t, r.Consume(e.within(time.Second), topicclient.ConsumeOptions{Handler: l.handler(r)}))

			l.positionsMu.Lock()
			maps.DeleteFunc(l.positions, func(key positionKey, _ topicclient.Position) bool {
				return key.partition == 0 || !keepsMark
			})
			l.positionsMu.Unlock()
			want := "--to " + startAt.UTC().Format(time.RFC3339Nano)
			if keepsMark {
				want = "--to oldest"
			}
			err := r.Consume(e.within(2*time.Minute), topicclient.ConsumeOptions{Handler: l.handler(r)})
			e.wantPositionError(err, "fallen from 1 to 0", want)
		})
	}
}

func TestPositionsBeyondANewConsumerAreLogged(t *testing.T) {
	t.Parallel()
	inReaderProfiles(t, 2, func(t *testing.T, e events) {
		e.fill(2, 3, 1)
		l := newLedger(nil)
		e.mustRun(l)
		dropConsumer := topicoptions.AlterWithDropConsumers("analytics")
		testcheck.Must(t, e.db.Topic().Alter(t.Context(), eventsTopic, dropConsumer))

		logger, log := newLogger()
		for range 2 {
			testcheck.Must(t, e.runLedger(l, topicclient.ReaderOptions{Logger: logger}))
		}
		if len(log.Lines()) != 1 || log.Count("resumes at a stored position", "position=3") != 1 {
			t.Errorf("got the log %s, want one warning", log)
		}
		l.wantEachOnce(t, 6)
	})
}

func TestFirstPositionsSurviveARaceAndAFailure(t *testing.T) {
	t.Parallel()
	for _, isRace := range []bool{true, false} {
		runEvents(t, topicd.Options{}, 2, func(t *testing.T, e events) {
			e.fill(2, 3, 1)
			testcheck.Must(t, e.Control.Expire(eventsTopic))
			l := newLedger(nil)
			logger, log := newLogger()
			opts := l.options()
			opts.Logger = logger
			var disturb sync.Once
			opts.Positions.Store = func(ctx context.Context, from, to topicclient.Position) (err error) {
				if to.Partition == 1 {
					disturb.Do(func() {
						err = errSinkDown
						if isRace {
							err = l.store(ctx, from, to) // as another instance
						}
					})
				}
				if err != nil {
					return err
				}
				return l.store(ctx, from, to)
			}
			e.open(opts)
			testcheck.Elapse(time.Minute)

			if want := map[int64]int64{0: 3, 1: 3}; !maps.Equal(l.next(), want) {
				t.Errorf("got the positions %v, want %v", l.next(), want)
			}
			if isRace != (log.String() == "") || log.Has("expired") {
				t.Errorf("with a race (%t), got the log %q", isRace, log)
			}
		})
	}
}

func TestRewindToTheFirstOffset(t *testing.T) {
	t.Parallel()
	runEvents(t, topicd.Options{}, 1, func(t *testing.T, e events) {
		l := newLedger(nil)
		e.write(0, "a")
		e.mustRun(l)
		e.seek(0, 0)
		testcheck.Must(t, e.follow(topicclient.Rewind, l))
		e.mustRun(l)
		l.wantBodies(t, "a a")
	})
}

// No partition starts until all are checked, and each check waits for the database and, with StartAt, for the server.
func TestFirstStartChecksPartitionsConcurrently(t *testing.T) {
	t.Parallel()
	const partitions = 32
	runEvents(t, topicd.Options{}, partitions, func(t *testing.T, e events) {
		e.fill(partitions, 1, 1)
		l := newLedger(nil)
		opts := l.options()
		opts.Positions.Load = func(ctx context.Context, p *topicclient.Position) error {
			testcheck.Sleep(time.Second)
			return l.load(ctx, p)
		}
		r := e.open(opts)
		ctx := e.within(partitions * time.Second)
		testcheck.Must(t, r.Consume(ctx, topicclient.ConsumeOptions{Handler: l.handler(r)}))
		l.wantEachOnce(t, partitions)
	})
}

// No partition starts until all have a position, which each needs after StartAt.
func TestFirstStartStoresPositionsConcurrently(t *testing.T) {
	t.Parallel()
	const partitions = 32
	runEvents(t, topicd.Options{}, partitions, func(t *testing.T, e events) {
		e.fill(partitions, 1, 1)
		testcheck.Elapse(time.Minute)
		l := newLedger(nil)
		opts := l.options()
		opts.Consumer = "later"
		opts.AddConsumer = true
		opts.StartAt = time.Now()
		opts.Positions.Store = func(ctx context.Context, from, to topicclient.Position) error {
			testcheck.Sleep(time.Second)
			if to.Partition == math.MaxInt32 && len(l.next()) != partitions {
				t.Errorf("the mark is stored when only these positions are: %v", l.next())
			}
			return l.store(ctx, from, to)
		}
		e.write(0, "a")

		r := e.open(opts)
		ctx := e.within(partitions / 2 * time.Second)
		testcheck.Must(t, r.Consume(ctx, topicclient.ConsumeOptions{Handler: l.handler(r)}))
		l.wantBodies(t, "a")
	})
}

// Such a reader looks like a new one, so it goes on. The warning is the only sign that a restore may have lost
// messages.
func TestEmptyDatabaseIsLoggedIfTheCommittedMessagesHaveExpired(t *testing.T) {
	t.Parallel()
	inReaderProfiles(t, 2, func(t *testing.T, e events) {
		e.write(0, "a", "b")
		e.mustRun(newLedger(nil))
		testcheck.Must(t, e.Control.Expire(eventsTopic))
		e.write(0, "c")

		empty := newLedger(nil)
		logger, log := newLogger()
		testcheck.Must(t, e.runLedger(empty, topicclient.ReaderOptions{Logger: logger}))
		if len(log.Lines()) != 1 || log.Count("have expired", "partition=0", "start=2") != 1 {
			t.Errorf("got the log %s, want one warning", log)
		}
		empty.wantBodies(t, "c")
	})
}
