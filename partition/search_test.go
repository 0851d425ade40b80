package partition

import (
	"testing"
	"testing/synctest"

	"sqsgate/topicd"
)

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
		r.must(w.Write(r.Context(), inGroup(lowGroup, 1, 2)))
		r.must(r.storeUnacknowledged(func() error { return w.Write(r.Context(), inGroup(lowGroup, 3)) }, func() {
			r.control.ForgetProducers(standard.Path, 0)
			reportLast(r.control, 1)
		}))
		r.must(w.Write(r.Context(), inGroup(lowGroup, 4)))
		r.want(1, 2, 3, 4)
	})
}

// An original above the floor takes one read session, and one below it takes a second.
func TestLookupOfDuplicateOpensFewSessions(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		send := func(p *Pool, body string) Result {
			return p.Write(r.Context(), standard, []Message{identified("g", body)})[0]
		}
		r.must(send(r.pool, "1").Err)
		r.must(send(r.newPool(Options{}), "2").Err)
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
