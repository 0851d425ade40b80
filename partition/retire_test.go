package partition

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/partition/meter/prom"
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

// Callers give up while the producer searches the parent for a write in doubt, so their messages are still in its queue
// afterwards. The first letter of a body is its message group.
func TestSplitMovesOnlyMessagesWhoseCallersWait(t *testing.T) {
	bodies := []string{"a abandoned", "b1", "a22", "b also abandoned", "a333", "b4444"}
	testcheck.InBothOrders(t, bodies, func(t *testing.T, bodies []string) {
		registry := prometheus.NewRegistry()
		withScripted(t, Options{Metrics: prom.New(registry)}, func(t *testing.T, s *scripted, p *Pool) {
			read := make(chan struct{})
			s.onRead = func() { <-read }
			s.maxActive = 1 // All groups then share one producer.
			parent := openWriter(t, p, standard, 0)
			s.check(t, one(t.Context(), p, standard, lowGroup, "stored"), "stored")

			var senders sync.WaitGroup
			send := func(ctx context.Context, body string, want error) {
				senders.Go(func() {
					ctx, cancel := context.WithTimeout(ctx, time.Minute)
					defer cancel()
					if err := one(ctx, p, standard, body[:1], body).Err; !errors.Is(err, want) {
						t.Errorf("the send of %q returned %v, want %v", body, err, want)
					}
				})
				synctest.Wait()
			}
			s.split(0, []byte{0x80}, 1, 2)
			send(t.Context(), "a in doubt", nil)
			testcheck.Elapse(time.Second)

			impatient, giveUp := context.WithCancel(t.Context())
			want := map[string][]string{lowGroup: {"a in doubt"}}
			for _, body := range bodies {
				if strings.HasSuffix(body, "abandoned") {
					send(impatient, body, ErrUnavailable)
					continue
				}
				send(t.Context(), body, nil)
				want[body[:1]] = append(want[body[:1]], body)
			}

			giveUp()
			synctest.Wait()
			close(read)
			senders.Wait()
			testcheck.Elapse(time.Second)

			for child, group := range map[int64]string{1: lowGroup, 2: highGroup} {
				if got := s.bodies(child); !slices.Equal(got, want[group]) {
					t.Errorf("partition %d has %q, want %q", child, got, want[group])
				}
			}
			if moved := testcheck.MetricSum(t, registry, "sqsgate_partition_rerouted_messages_total"); moved != 5 {
				t.Errorf("%v messages were rerouted, want 5", moved)
			}
			wantRetired(t, parent)
		})
	})
}
