package partition

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// faultRequests applies a fault to the next count write requests.
func (r laneRig) faultRequests(count int64, fault topicd.Fault) (mend func()) {
	var seen atomic.Int64
	return r.control.Intercept(func(p topicd.Passing) topicd.Fault {
		if request, _ := p.Message.(*writeFromClient); request.GetWriteRequest() != nil && seen.Add(1) <= count {
			return fault
		}
		return topicd.Fault{}
	})
}

// The server takes longer than the first two time limits. Once a write has succeeded, the first limit applies again.
func TestLanesWaitLongerOnlyWhileWritesTimeOut(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		l := r.pool.Lanes(standard.Path, "p")
		writeInTime := func(number int, limit time.Duration) {
			ctx, cancel := context.WithTimeout(r.Context(), limit)
			defer cancel()
			testcheck.Must(r, l.Write(ctx, inGroup(lowGroup, number)))
		}

		mend := r.faultRequests(1000, topicd.Fault{Delay: 3 * ydb.ResponseTimeout})
		writeInTime(1, 20*ydb.ResponseTimeout)
		mend()

		r.faultRequests(1, topicd.Fault{Drop: true})
		writeInTime(2, 2*ydb.ResponseTimeout)
		r.want(1, 2)
	})
}

func TestLanesDoNotTakeASkippedMessageForStored(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		r.skipNextWrite()
		testcheck.Must(r, r.pool.Lanes(standard.Path, "p").Write(r.Context(), inGroup(lowGroup, 1)))
		r.want(1)
	})
}

// A request beyond the partition's window would stall the sends behind it. Only a single message may be that large.
func TestLanesWriteWholeMessagesInRequestsThatFitTheWindow(t *testing.T) {
	withScripted(t, Options{}, func(t *testing.T, s *scripted, p *Pool) {
		s.speed = 128 << 10
		window := int(quota{speed: s.speed}.window())
		var counts []int
		s.onWrite = func(_ string, r *writeRequest) fate {
			counts = append(counts, len(r.GetMessages()))
			return fate{}
		}

		batch := inGroup(lowGroup, 1, 2, 3, 4)
		for i, size := range []int{window / 3, window / 3, window / 2, 2 * window} {
			batch[i].Record.Data = []byte(strings.Repeat("x", size))
			batch[i].Record.Metadata = []codec.Item{{Key: "k", Value: []byte("v")}}
		}
		testcheck.Must(t, p.Lanes(standard.Path, "p").Write(t.Context(), batch))

		if want := []int{2, 1, 1}; !slices.Equal(counts, want) {
			t.Errorf("the requests have %v messages, want %v", counts, want)
		}
		for i, m := range s.parts[0].log {
			if items := m.data.GetMetadataItems(); len(items) != 1 || items[0].GetKey() != "k" || string(items[0].GetValue()) != "v" {
				t.Errorf("message %d has the metadata %v, want k=v", i, items)
			}
		}
	})
}

// Another process has written since this writer's session began, so what that session reported is out of date.
func TestLanesAskAgainAfterAnotherWriter(t *testing.T) {
	for name, late := range map[string]bool{"open session": false, "session that opens after its deadline": true} {
		t.Run(name, func(t *testing.T) {
			withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
				l, other := r.pool.Lanes(standard.Path, "p"), r.newPool(Options{}).Lanes(standard.Path, "p")
				testcheck.Must(r, l.Write(r.Context(), inGroup(lowGroup, 1)))
				if late {
					l.Close()
					r.leaveOpening(l)
				}
				testcheck.Must(r, other.Write(r.Context(), inGroup(lowGroup, 2)))

				if highest, err := l.Highest(r.Context(), inGroup(lowGroup, 1)[0]); highest != 2 || err != nil {
					r.Errorf("the highest number is %d, %v; want 2", highest, err)
				}
			})
		})
	}
}

// leaveOpening lets a write time out just before its session opens.
func (r laneRig) leaveOpening(l *Lanes) {
	defer r.control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
		if response, _ := p.Message.(*writeFromServer); response.GetInitResponse() != nil {
			f.Delay = 2 * time.Second
		}
		return f
	})()

	ctx, cancel := context.WithTimeout(r.Context(), time.Second)
	defer cancel()
	if err := l.Write(ctx, inGroup(lowGroup, 2)); !errors.Is(err, ErrUnavailable) {
		r.Fatalf("got %v, want ErrUnavailable", err)
	}
	testcheck.Elapse(2 * time.Second)
}

func TestDisconnectEndsASessionThatOpenedLate(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		l := r.pool.Lanes(standard.Path, "p")
		r.leaveOpening(l)

		l.Disconnect()
		synctest.Wait()
		if n := r.control.KillSessions(standard.Path); n != 0 {
			r.Errorf("%d sessions are open, want 0", n)
		}
	})
}

// An error would keep the messages of an interrupted move out of their queue forever.
func TestNothingIsStoredInAReadOnlyTopic(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		const feed = "/local/table/feed"
		testcheck.Must(r, r.control.CreateChangefeed(feed, 1))
		l, batch := r.pool.Lanes(feed, "p"), inGroup(lowGroup, 1)

		if settled, err := l.Settled(r.Context(), batch); !slices.Equal(settled, []bool{false}) || err != nil {
			r.Errorf("Settled returned %v, %v; want [false]", settled, err)
		}
		if highest, err := l.Highest(r.Context(), batch[0]); highest != 0 || err != nil {
			r.Errorf("Highest returned %d, %v; want 0", highest, err)
		}
		testcheck.Must(r, l.Fence(r.Context()))
	})
}

func TestLanesCanFailAtOnceOnAFullDisk(t *testing.T) {
	withScripted(t, Options{}, func(t *testing.T, s *scripted, p *Pool) {
		s.onOpen = func(int64) error { return ydbError{Ydb.StatusIds_OVERLOADED, "Write error. Disk is full"} }
		l := p.Lanes(standard.Path, "p")
		l.FailWhenDiskFull()

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := l.Write(ctx, inGroup(lowGroup, 1)); !errors.Is(err, ErrUnavailable) || ctx.Err() != nil {
			t.Errorf("got %v and the context's error %v, want ErrUnavailable before the deadline", err, ctx.Err())
		}
	})
}

// The sequence numbers of a deleted topic's partitions say nothing about a new topic with the same path.
func TestLanesForgetADeletedTopic(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		l := r.pool.Lanes(standard.Path, "p")
		for range 2 {
			testcheck.Must(r, l.Write(r.Context(), inGroup(lowGroup, 1)))
			testcheck.Must(r, r.control.Split(standard.Path, 0))
			testcheck.Must(r, l.Write(r.Context(), inGroup(lowGroup, 2)))
			r.want(1, 2)

			r.drop()
			if err := l.Write(r.Context(), inGroup(lowGroup, 3)); !errors.Is(err, ErrTopicGone) {
				r.Fatalf("got %v, want ErrTopicGone", err)
			}
			r.create()
		}

		// The writer never sees this topic before its split.
		testcheck.Must(r, r.control.Split(standard.Path, 0))
		testcheck.Must(r, l.Write(r.Context(), inGroup(lowGroup, 1, 2)))
		r.want(1, 2)
	})
}

// The writer has searched partition 0 of the deleted topic, and never finds the path empty.
func TestLanesSearchTheParentOfARecreatedTopicAgain(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		l := r.pool.Lanes(standard.Path, "p")
		testcheck.Must(r, r.control.Split(standard.Path, 0))
		testcheck.Must(r, l.Write(r.Context(), inGroup(lowGroup, 1)))
		r.drop()
		r.create()
		testcheck.Must(r, l.Write(r.Context(), inGroup(lowGroup, 2)))

		testcheck.Must(r, r.newPool(Options{}).Lanes(standard.Path, "p").Write(r.Context(), inGroup(lowGroup, 3)))
		testcheck.Must(r, r.control.Split(standard.Path, 0))
		testcheck.Must(r, l.Write(r.Context(), tried(inGroup(lowGroup, 3, 4))))
		r.want(2, 3, 4)
	})
}

func TestLanesReportNoOffsetForARepeatedWrite(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		l := r.pool.Lanes(standard.Path, "p")
		testcheck.Must(r, l.Write(r.Context(), inGroup(lowGroup, 1)))
		testcheck.Must(r, r.newPool(Options{}).Lanes(standard.Path, "p").Write(r.Context(), inGroup(lowGroup, 2)))

		testcheck.Must(r, l.Write(r.Context(), inGroup(lowGroup, 2)))
		if last := maps.Collect(l.Last()); len(last) != 0 || l.Stored() != 0 {
			r.Errorf("the write reports %d messages up to the offsets %v, want none", l.Stored(), last)
		}
		r.want(1, 2)
	})
}
