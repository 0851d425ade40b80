package partition

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/internal/testcheck"
	"sqsgate/topicd"
)

// failReads fails every read session.
func (r laneRig) failReads(status Ydb.StatusIds_StatusCode) (mend func()) {
	return r.control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
		if p.Method == "StreamRead" {
			f.Status = status
		}
		return f
	})
}

// Only a read can tell what became of a write without an acknowledgement. Until then, it is neither repeated nor confirmed.
func TestWriteInDoubtWaitsForARead(t *testing.T) {
	for name, tt := range map[string]struct {
		split, forget bool
		splitLater    bool // after a new session has reported the write as stored
		status        Ydb.StatusIds_StatusCode
		want          error
	}{
		"new session":         {status: Ydb.StatusIds_UNAVAILABLE},
		"forgotten numbers":   {forget: true, status: Ydb.StatusIds_UNAVAILABLE},
		"split":               {split: true, status: Ydb.StatusIds_UNAVAILABLE},
		"later split":         {splitLater: true, status: Ydb.StatusIds_UNAVAILABLE},
		"split, reads denied": {split: true, status: Ydb.StatusIds_UNAUTHORIZED, want: ErrUnavailable},
	} {
		withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
			testcheck.Must(r, one(r.Context(), r.pool, standard, "g", "0").Err)
			acknowledge := r.control.Intercept(func(p topicd.Passing) topicd.Fault {
				response, _ := p.Message.(*writeFromServer)
				return topicd.Fault{Drop: response.GetWriteResponse() != nil}
			})
			done := make(chan Result, 1)
			go func() { done <- one(r.Context(), r.pool, standard, "g", "1") }()
			testcheck.Sleep(100 * time.Millisecond)

			mend := r.failReads(tt.status)
			acknowledge()
			if tt.forget {
				r.control.ForgetProducers(standard.Path, 0)
			}
			if tt.split {
				testcheck.Must(r, r.control.Split(standard.Path, 0))
			}
			r.control.KillSessions(standard.Path)
			if tt.splitLater {
				testcheck.Sleep(time.Second)
				testcheck.Must(r, r.control.Split(standard.Path, 0))
			}
			testcheck.Sleep(3 * time.Second)
			mend()

			result := <-done
			if !errors.Is(result.Err, tt.want) || tt.want == nil && (result.Partition != 0 || result.Offset != 1) {
				r.Errorf("%s: got %+v", name, result)
			}
			if stored := r.stored(); !slices.Equal(stored, []int{0, 1}) {
				r.Errorf("%s: the topic has %v", name, stored)
			}
		})
	}
}

// loseWriteInASplit sends a message that never arrives, and splits its partition. It calls beforeSplit in between.
func (r laneRig) loseWriteInASplit(timeout time.Duration, beforeSplit func()) Result {
	testcheck.Must(r, one(r.Context(), r.pool, standard, "g", "0").Err)
	mend := r.control.Intercept(func(p topicd.Passing) topicd.Fault {
		return topicd.Fault{Drop: p.Method == "StreamWrite"}
	})

	ctx, cancel := context.WithTimeout(r.Context(), timeout)
	defer cancel()
	lost := message("g", "1")
	lost.Exact = true
	done := make(chan Result, 1)
	go func() { done <- r.pool.Write(ctx, standard, []Message{lost})[0] }()
	testcheck.Sleep(100 * time.Millisecond)

	mend()
	beforeSplit()
	testcheck.Must(r, r.control.Split(standard.Path, 0))
	r.control.KillSessions(standard.Path)
	return <-done
}

// ErrThrottled would promise that the message is not stored.
func TestWriteInDoubtIsNeverThrottled(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		result := r.loseWriteInASplit(10*time.Second, func() { reject(r.control, "StreamWrite", Ydb.StatusIds_OVERLOADED) })
		if !errors.Is(result.Err, ErrUnavailable) || errors.Is(result.Err, ErrThrottled) {
			r.Errorf("got %+v, want ErrUnavailable", result)
		}
	})
}

func TestWriteThatIsAbandonedDuringASplitFails(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		result := r.loseWriteInASplit(time.Second, func() { r.control.Delay("StreamRead", 1, 2*time.Second) })

		select {
		case late := <-result.Pending:
			if !errors.Is(late.Err, ErrUnavailable) {
				r.Errorf("the late result is %+v, want ErrUnavailable", late)
			}
		case <-time.After(time.Minute):
			r.Errorf("no late result follows %+v", result)
		}
	})
}
