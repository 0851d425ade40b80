package topicd

import (
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
)

// steppedTopic is a topic that keeps messages for an hour, on a server whose clock the test sets.
type steppedTopic struct {
	*testServer
	t       *testing.T
	options Options
	wall    testfault.Clock
	began   time.Time
	written int64
}

func withSteppedTopic(t *testing.T, test func(t *testing.T, s *steppedTopic)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := &steppedTopic{t: t, began: time.Now()}
		s.options = Options{FS: vfs.NewMem(), Clock: &s.wall, EmptyPartitions: true, BlobBytes: 1, RetentionEvery: time.Minute}
		s.start()
		s.createRetained(t, 0)
		synctest.Wait()

		test(t, s)
		testcheck.Must(t, s.Close())
	})
}

// start starts a server. Its streams live until their context is cancelled, because their finalizers run outside the bubble.
func (s *steppedTopic) start() {
	ts := inProcess(newServer(s.t, s.options))
	s.t.Cleanup(func() { runtime.KeepAlive(ts) })
	s.testServer = ts
}

func (s *steppedTopic) restart() {
	testcheck.Must(s.t, s.Close())
	s.start()
	synctest.Wait()
}

func (s *steppedTopic) write() {
	s.written++
	s.mustWriter(s.t, "t", "p", 0).write(s.written, "m")
}

// wantTimes checks the write times of the messages that are left, counted from the start of the test.
func (s *steppedTopic) wantTimes(want ...time.Duration) {
	s.t.Helper()
	start := s.describe(s.t, "t").GetPartitions()[0].GetPartitionStats().GetPartitionOffsets().GetStart()
	r := s.mustReader(s.t, "t", "", 0)
	r.confirm(r.recvStart().GetPartitionSession().GetPartitionSessionId(), nil, nil)
	r.credit(1 << 20)

	var got []time.Duration
	for int64(len(got)) < s.written-start {
		for _, b := range r.recv().GetReadResponse().GetPartitionData()[0].GetBatches() {
			at := b.GetWrittenAt().AsTime().Sub(s.began)
			got = append(got, slices.Repeat([]time.Duration{at}, len(b.GetMessageData()))...)
		}
	}
	if !slices.Equal(got, want) {
		s.t.Errorf("the write times are %v, want %v", got, want)
	}
}

func TestWriteTimesReturnFromTheFuture(t *testing.T) {
	withSteppedTopic(t, func(_ *testing.T, s *steppedTopic) {
		s.write()
		s.wall.Set(30 * time.Minute)
		s.write()

		s.wall.Set(0)
		testcheck.Sleep(10 * time.Second)
		s.write()
		s.restart()
		s.wantTimes(0, 30*time.Minute, 10*time.Second)

		testcheck.Sleep(40 * time.Minute) // The clock runs past the time that it once had.
		s.restart()
		s.wantTimes(0, 30*time.Minute, 10*time.Second)
	})
}

func TestClockThatWasBehindExpiresNothing(t *testing.T) {
	const behind = -20 * 365 * 24 * time.Hour
	for _, ahead := range []time.Duration{0, 10 * time.Minute} {
		withSteppedTopic(t, func(_ *testing.T, s *steppedTopic) {
			s.wall.Set(ahead)
			s.write()
			s.wall.Set(behind)
			s.restart()
			s.write()
			s.wall.Set(behind - 30*time.Second)
			s.write()
			testcheck.Sleep(5 * time.Minute)
			s.write()

			s.wall.Set(0)
			s.restart()
			s.write()
			testcheck.Sleep(5 * time.Minute)
			s.wantTimes(ahead, ahead, ahead-30*time.Second, ahead+270*time.Second, 5*time.Minute)
		})
	}
}

func TestSmallStepHoldsTheWriteTime(t *testing.T) {
	withSteppedTopic(t, func(_ *testing.T, s *steppedTopic) {
		s.write()
		s.wall.Set(-smallStep)
		s.write()
		s.wantTimes(0, 0)
	})
}

func TestDeduplicationIDFromTheFutureHasExpired(t *testing.T) {
	withSteppedTopic(t, func(t *testing.T, s *steppedTopic) {
		w := s.mustWriter(t, "t", "p", 0)
		skipped := func() bool {
			s.written++
			m := message(s.written, "m")
			m.MetadataItems = []*Ydb_Topic.MetadataItem{{Key: dedupKey, Value: []byte("id")}}
			w.request(1, m)
			return w.acks()[0].GetSkipped() != nil
		}

		s.wall.Set(time.Hour)
		skipped()
		s.wall.Set(0)
		testcheck.Sleep(10 * time.Minute)
		reuse, retry := skipped(), skipped()
		if reuse || !retry {
			t.Errorf("skipped: the reuse %v, its retry %v", reuse, retry)
		}
	})
}
