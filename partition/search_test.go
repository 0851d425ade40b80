package partition

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/internal/testcheck"
	"sqsgate/topicd"
)

// slowRead is longer than the deadline of a send or a move.
const slowRead = 25 * time.Second

// storeUnacknowledged starts a write, and calls fault once it is stored. Its acknowledgement is lost.
func (r laneRig) storeUnacknowledged(write func() error, fault func()) error {
	release := r.control.HoldAcks(standard.Path)
	done := make(chan error)
	go func() { done <- write() }()
	synctest.Wait()
	fault()
	r.control.KillSessions(standard.Path)
	release()
	return <-done
}

func TestStaleSequenceNumberMeansEviction(t *testing.T) {
	withNumbered(t, func(r laneRig, w numberedWriter) {
		testcheck.Must(r, w.Write(r.Context(), inGroup(lowGroup, 1, 2)))
		testcheck.Must(r, r.storeUnacknowledged(func() error { return w.Write(r.Context(), inGroup(lowGroup, 3)) }, func() {
			r.control.ForgetProducers(standard.Path, 0)
			reportLast(r.control, 1)
		}))
		testcheck.Must(r, w.Write(r.Context(), inGroup(lowGroup, 4)))
		r.want(1, 2, 3, 4)
	})
}

// The retries of a move wait for one read, and write nothing before it has ended. What another
// producer writes meanwhile does not prolong the search.
func TestSearchOutlastsDeadlines(t *testing.T) {
	for name, fault := range map[string]func(laneRig){
		"eviction": func(r laneRig) { r.control.ForgetProducers(standard.Path, 0) },
		"split":    func(r laneRig) { testcheck.Must(r, r.control.Split(standard.Path, 0)) },
	} {
		t.Run(name, func(t *testing.T) {
			withNumbered(t, func(r laneRig, w numberedWriter) {
				delayReads(r.control, slowRead)
				other := make(chan error, 1)
				time.AfterFunc(5*time.Second, func() { other <- one(r.Context(), r.pool, standard, "g", "2").Err })
				write := func() error { return move(r.Context(), w, inGroup(lowGroup, 1), 3) }
				testcheck.Must(r, r.storeUnacknowledged(write, func() { fault(r) }))
				if n := r.control.Calls("StreamRead"); n != 1 {
					r.Errorf("the search took %d sessions", n)
				}
				testcheck.Must(r, <-other)
				r.want(1, 2)
			})
		})
	}
}

func TestLookupWaitsForTheReadQuota(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		testcheck.Must(r, r.pool.Write(r.Context(), standard, []Message{identified("g", "1")})[0].Err)
		delayReads(r.control, slowRead)
		ctx, cancel := context.WithTimeout(r.Context(), 3*slowRead)
		defer cancel()
		if got := r.pool.Write(ctx, standard, []Message{identified("g", "1")})[0]; got.Err != nil || got.Offset != 0 {
			r.Errorf("the duplicate has %+v", got)
		}
	})
}

// A lookup whose sender has given up blocks no later send, and no other lookup overlaps its read.
func TestLookupOutlastsItsSender(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		responses := delayReads(r.control, slowRead)
		send := func(body string) error {
			ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
			defer cancel()
			return one(ctx, r.pool, standard, "g", body).Err
		}
		for _, body := range []string{"1", "2"} {
			if err := r.storeUnacknowledged(func() error { return send(body) }, func() {}); !errors.Is(err, ErrUnavailable) {
				r.Errorf("message %s has %v", body, err)
			}
		}
		testcheck.Must(r, send("3"))
		if n := responses.Load(); n != 1 {
			r.Errorf("%d reads were started", n)
		}
		r.want(1, 2, 3)
	})
}

// An original above the floor takes one read session, and one below it takes a second.
func TestLookupOfDuplicateOpensFewSessions(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		send := func(p *Pool, body string) Result {
			return p.Write(r.Context(), standard, []Message{identified("g", body)})[0]
		}
		testcheck.Must(r, send(r.pool, "1").Err)
		testcheck.Must(r, send(r.newPool(Options{}), "2").Err)
		for _, tt := range []struct {
			body     string
			offset   int64
			sessions int
		}{{"2", 1, 1}, {"1", 0, 2}} {
			before := r.control.Calls("StreamRead")
			got := send(r.pool, tt.body)
			sessions := r.control.Calls("StreamRead") - before
			if got.Err != nil || got.Offset != tt.offset || sessions != tt.sessions {
				r.Errorf("got %+v in %d sessions, want %+v", got, sessions, tt)
			}
		}
	})
}

// After a restart, only a read of the parent can tell whether a message is stored there.
func TestLanesWriteNothingWhileTheParentIsUnreadable(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		testcheck.Must(r, r.pool.Lanes(standard.Path, "p").Write(r.Context(), inGroup(lowGroup, 1)))
		testcheck.Must(r, r.control.Split(standard.Path, 0))

		time.AfterFunc(time.Second, r.failReads(Ydb.StatusIds_UNAVAILABLE))
		restarted := r.newPool(Options{}).Lanes(standard.Path, "p")
		testcheck.Must(r, restarted.Write(r.Context(), inGroup(lowGroup, 1, 2)))
		testcheck.Sleep(time.Second)
		r.want(1, 2)
	})
}

// The parent's last write is too old to be searched, so only the writer's memory prevents a duplicate.
func TestLanesRememberTheirMarksAcrossASplit(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		l := r.pool.Lanes(standard.Path, "p")
		testcheck.Must(r, l.Write(r.Context(), inGroup(lowGroup, 1)))
		testcheck.Must(r, r.control.Split(standard.Path, 0))
		testcheck.Sleep(2 * clockSkew)

		testcheck.Must(r, l.Write(r.Context(), inGroup(lowGroup, 1, 2)))
		r.want(1, 2)
	})
}

func TestHighestAndOpenLeaveNothingToWrite(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		l := r.pool.Lanes(standard.Path, "p")
		unwritten := inGroup(lowGroup, 1, 2)
		if l.HasIDs(unwritten) {
			r.Error("a new writer has its producer IDs")
		}
		testcheck.Must(r, l.Open(r.Context(), unwritten))
		if !l.HasIDs(unwritten) {
			r.Error("Open has not opened the lane")
		}
		if l.HasIDs(inGroup(highGroup, 3)) {
			r.Error("the writer has the producer ID of a lane that it has not opened")
		}
		if n := r.control.Calls("StreamWrite"); n != 1 {
			r.Errorf("Open took %d sessions for one lane, want 1", n)
		}

		_, err := l.Highest(r.Context(), unwritten[0])
		testcheck.Must(r, err)
		for id, offset := range l.Last() {
			r.Errorf("Last reports offset %d of partition %d before any write", offset, id)
		}

		testcheck.Must(r, l.Write(r.Context(), inGroup(lowGroup, 2)))
		l.Close()
		synctest.Wait()
		if n := r.control.KillSessions(standard.Path); n != 0 {
			r.Errorf("%d sessions are open after Close", n)
		}
		r.want(2)
	})
}
