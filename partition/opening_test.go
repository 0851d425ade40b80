package partition

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// A node rejects sessions to a partition that it does not know yet. Sends and moves wait for it.
func TestWritersLagBehindDescription(t *testing.T) {
	withRig(t, false, 1, 1, func(r *rig, p *Pool) {
		t := r.t
		release, err := r.control.LagWriters(standard.Path)
		if err != nil {
			t.Fatal(err)
		}
		response, err := r.topics.AlterTopic(t.Context(), &Ydb_Topic.AlterTopicRequest{
			Path: standard.Path, AlterPartitioningSettings: &Ydb_Topic.AlterPartitioningSettings{SetMinActivePartitions: proto.Int64(2)},
		})
		if err := ydb.Operation(response.GetOperation(), err, nil); err != nil {
			t.Fatal(err)
		}
		if _, _, err := ydb.OpenWriter(t.Context(), r.topics, standard.Path, 1, "p"); !ydb.Is(err, Ydb.StatusIds_BAD_REQUEST) {
			t.Fatalf("opening a session to the new partition: %v", err)
		}
		time.AfterFunc(2*time.Second, release)
		sent := r.send(p, 1, "a", "b", "c", "d", "e", "f")
		if slices.ContainsFunc(sent, func(o outcome) bool { return o.Err != nil }) || !slices.ContainsFunc(sent, func(o outcome) bool { return o.Partition == 1 }) {
			t.Errorf("results: %+v", sent)
		}
	})
}

// The server has seen no message when a session fails to open or a search fails, so none is rejected.
func TestSequenceRetriesUntilRequestIsSent(t *testing.T) {
	for _, method := range []string{"StreamWrite", "StreamRead", "DescribeTopic"} {
		for _, code := range []Ydb.StatusIds_StatusCode{Ydb.StatusIds_BAD_REQUEST, Ydb.StatusIds_INTERNAL_ERROR, Ydb.StatusIds_UNAUTHORIZED} {
			t.Run(fmt.Sprint(method, "/", code), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					topics, control := splitting(t)
					if err := control.Split(standard.Path, 0); err != nil { // tried messages are searched for in the parent
						t.Fatal(err)
					}
					p, err := New(Options{Topics: topics})
					if err != nil {
						t.Fatal(err)
					}
					defer closePool(t, p)
					s := p.Sequence(standard.Path, "moves")
					defer s.Close()
					control.Fail(method, 30, code)
					ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second) // longer than the retries of one Describe
					defer cancel()
					if err := s.Write(ctx, batchOf(1, 3, true)); !errors.Is(err, ErrUnavailable) || !strings.Contains(err.Error(), code.String()) {
						t.Fatalf("while the fault lasts: %v", err)
					}
					if err := s.Write(t.Context(), batchOf(1, 3, true)); err != nil {
						t.Fatal(err)
					}
					got := append(contents(t, topics, 1), contents(t, topics, 2)...)
					slices.Sort(got)
					if fmt.Sprint(got) != "[1 2 3]" {
						t.Errorf("the topic has %q", got)
					}
				})
			})
		}
	}
}

func TestSendReportsLastingFailureToOpenAsUnavailable(t *testing.T) {
	for code, want := range map[Ydb.StatusIds_StatusCode]error{
		Ydb.StatusIds_BAD_REQUEST: ErrUnavailable, Ydb.StatusIds_INTERNAL_ERROR: ErrUnavailable, Ydb.StatusIds_UNAUTHORIZED: ErrDenied,
	} {
		synctest.Test(t, func(t *testing.T) {
			control := topicd.NewControl()
			p, err := New(Options{Topics: embedded(t, topicd.Options{Control: control}, standard.Path, 1)})
			if err != nil {
				t.Fatal(err)
			}
			defer closePool(t, p)
			control.Fail("StreamWrite", 1000, code)
			ctx, cancel := context.WithTimeout(t.Context(), requestTimeout)
			defer cancel()
			if got := one(ctx, p, standard, "", "a"); !errors.Is(got.Err, want) {
				t.Errorf("%v: got %v, want %v", code, got.Err, want)
			}
		})
	}
}

func TestAnyFailedOpeningRevealsASplit(t *testing.T) {
	for _, code := range []Ydb.StatusIds_StatusCode{Ydb.StatusIds_UNAVAILABLE, Ydb.StatusIds_ABORTED, Ydb.StatusIds_BAD_REQUEST} {
		t.Run(code.String(), func(t *testing.T) {
			withNumbered(t, func(r laneRig, w numberedWriter) {
				sender := r.newPool(Options{})
				for _, p := range []*Pool{r.pool, sender} {
					_, err := p.Map(r.Context(), standard.Path)
					testcheck.Must(r, err)
				}
				hideInactive(r.control, code)
				testcheck.Must(r, r.control.Split(standard.Path, 0))
				ctx, cancel := context.WithTimeout(r.Context(), 100*time.Millisecond)
				defer cancel()
				testcheck.Must(r, w.Write(ctx, inGroup(lowGroup, 1)))
				testcheck.Must(r, one(ctx, sender, standard, "g", "2").Err)
				r.want(1, 2)
			})
		})
	}
}

func TestFailedOpeningsDescribeAtABoundedRate(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		reject(r.control, "StreamWrite", Ydb.StatusIds_UNAVAILABLE)
		ctx, cancel := context.WithTimeout(r.Context(), 10*time.Second)
		defer cancel()
		var writers sync.WaitGroup
		for i := range 20 {
			writers.Go(func() {
				if err := r.pool.Lanes(standard.Path, fmt.Sprint("p", i)).Write(ctx, inGroup(lowGroup, 1)); !errors.Is(err, ErrUnavailable) {
					r.Errorf("got %v", err)
				}
			})
		}
		writers.Wait()
		if n := r.control.Calls("DescribeTopic"); n < 20 || n > 31 {
			r.Errorf("%d describe calls in 10 s, want a burst of 10 and two per second", n)
		}
	})
}

// The openings get 5, 10, 20 and 40 s. The last two outlast the deadlines of several attempts.
func TestMoveOpensBehindTheWriteQuota(t *testing.T) {
	withNumbered(t, func(r laneRig, w numberedWriter) {
		delayOpenings(r.control, 22*time.Second)
		testcheck.Must(r, move(r.Context(), w, inGroup(lowGroup, 1, 2), 6))
		if n := r.control.Calls("StreamWrite"); n > 4 {
			r.Errorf("%d sessions were opened", n)
		}
		r.want(1, 2)
	})
}

func TestSendOpensBehindTheWriteQuota(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		delayOpenings(r.control, 7*time.Second)
		ctx, cancel := context.WithTimeout(r.Context(), 13*time.Second)
		defer cancel()
		testcheck.Must(r, one(ctx, r.pool, standard, "g", "1").Err)
	})
}

// An opening that no retry takes over writes nothing, and its session ends.
func TestUnclaimedOpeningEnds(t *testing.T) {
	withNumbered(t, func(r laneRig, w numberedWriter) {
		delayOpenings(r.control, 7*time.Second)
		if err := move(r.Context(), w, inGroup(lowGroup, 1), 1); !errors.Is(err, ErrUnavailable) {
			r.Fatalf("got %v", err)
		}
		testcheck.Sleep(detachedTimeout + time.Second)
		if n := r.control.KillSessions(standard.Path); n != 0 {
			r.Errorf("%d sessions are still open", n)
		}
		r.want()
		testcheck.Must(r, move(r.Context(), w, inGroup(lowGroup, 1), 3))
		r.want(1)
	})
}
