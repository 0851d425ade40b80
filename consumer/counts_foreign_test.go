package consumer_test

import (
	"slices"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/timestamppb"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

func foreignSpec(retention time.Duration) consumer.Spec {
	of := spec(false)
	of.MayBeForeign = true
	of.Settings.Retention = retention
	return of
}

// wantClosedCounts counts a queue as a gateway does, and expects it to stay closed.
func (s *stack) wantClosedCounts(of consumer.Spec, want consumer.Counts) {
	s.t.Helper()
	offsets, err := s.c.Offsets(s.t.Context(), of)
	testcheck.Must(s.t, err)
	got, err := s.c.CountsAt(s.t.Context(), of, offsets[0])
	testcheck.Must(s.t, err)

	if got != want || s.c.Open(of) {
		s.t.Errorf("counted %+v, want %+v; open: %v", got, want, s.c.Open(of))
	}
}

func TestForeignCountsFollowTheOtherApplication(t *testing.T) {
	inEachMode(t, func(t *testing.T, m mode) {
		s := openUnderQuota(t, 1, m.apply)
		defer s.close()
		of := foreignSpec(time.Hour)
		s.write(0, plain("before read_from")...)
		testcheck.Elapse(2 * time.Second)
		s.alter(&Ydb_Topic.AlterTopicRequest{Path: topic, AlterConsumers: []*Ydb_Topic.AlterConsumer{{Name: shared, SetReadFrom: timestamppb.Now()}}})

		s.write(0, message{body: "a"}, message{body: "b", delay: 900})
		s.wantClosedCounts(of, consumer.Counts{Visible: 1, Delayed: 1})

		s.commit(t, 0, 3)
		s.wantClosedCounts(of, consumer.Counts{})

		s.commit(t, 0, 2)
		s.wantClosedCounts(of, consumer.Counts{Delayed: 1})

		s.commit(t, 0, 1)
		s.wantClosedCounts(of, consumer.Counts{Visible: 1, Delayed: 1})
	})
}

func TestForeignCountsDoNotReadABacklogEachTime(t *testing.T) {
	const backlog = 3 * quotaBlob / quotaBody

	inEachMode(t, func(t *testing.T, m mode) {
		s := openUnderQuota(t, 1, m.apply, func(o *consumer.Options) { o.BodyCacheBytes = quotaBlob })
		defer s.close()
		of := foreignSpec(time.Minute)
		s.writeAtQuota(0, backlog, func(*message, int) {})
		testcheck.Elapse(20 * time.Second)
		s.wantClosedCounts(of, consumer.Counts{Visible: backlog})

		// The other application commits, and then the messages begin to expire.
		testcheck.Elapse(10 * time.Second)
		before := s.control.ChargedReadBytes(topic)
		for committed := range int64(25) {
			s.commit(t, 0, committed)
			s.wantClosedCounts(of, consumer.Counts{Visible: backlog - committed})
		}
		if read := s.control.ChargedReadBytes(topic) - before; read > 0 {
			t.Errorf("the counts have read %d bytes", read)
		}

		testcheck.Elapse(30 * time.Second)
		s.wantClosedCounts(of, consumer.Counts{})
	})
}

func TestForeignCountsEstimateAPartitionThatHangs(t *testing.T) {
	inEachMode(t, func(t *testing.T, m mode) {
		s := openUnderQuota(t, 1, m.apply)
		defer s.close()
		of := foreignSpec(time.Hour)
		s.write(0, message{body: "a", delay: 900})
		recovers := time.Now().Add(30 * time.Second)
		s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Method == "StreamRead" {
				return topicd.Fault{Delay: max(0, time.Until(recovers))}
			}
			return topicd.Fault{}
		})
		s.wantClosedCounts(of, consumer.Counts{Visible: 1})

		testcheck.Elapse(time.Minute)
		s.wantClosedCounts(of, consumer.Counts{Delayed: 1})
	})
}

func TestForeignCountsAndOverviewsDoNotReopenAQueue(t *testing.T) {
	inEachMode(t, func(t *testing.T, m mode) {
		s := openUnderQuota(t, 1, m.apply, idleAfter(time.Minute))
		defer s.close()
		of := foreignSpec(time.Hour)
		s.write(0, message{body: "a", delay: 150}, message{body: "b"})
		q := s.c.Queue(of)
		s.delete(q, s.want(q, "b")["b"])
		testcheck.Elapse(3 * time.Minute)

		s.c.Overview(t.Context(), of)
		s.wantClosedCounts(of, consumer.Counts{Visible: 1})
	})
}

func TestForeignCountsPauseBetweenReadsOfDelayedMessages(t *testing.T) {
	const backlog = 80

	inEachMode(t, func(t *testing.T, m mode) {
		s := openUnderQuota(t, 1, m.apply)
		defer s.close()
		of := foreignSpec(time.Hour)
		s.writeAtQuota(0, backlog, func(m *message, _ int) { m.delay = 30 })
		first, err := s.c.CountsAt(t.Context(), of, nil)
		testcheck.Must(t, err)

		testcheck.Elapse(45 * time.Second)
		before := s.control.ChargedReadBytes(topic)
		s.wantClosedCounts(of, first)
		if read := s.control.ChargedReadBytes(topic) - before; read > 0 {
			t.Errorf("the count has read %d bytes", read)
		}

		testcheck.Elapse(15 * time.Second)
		s.wantClosedCounts(of, consumer.Counts{Visible: backlog})
	})
}

func TestForeignCountsReadArrivalsConcurrently(t *testing.T) {
	const partitions = 10

	inEachMode(t, func(t *testing.T, m mode) {
		s := openUnderQuota(t, partitions, m.apply)
		defer s.close()
		of := foreignSpec(time.Hour)
		s.wantClosedCounts(of, consumer.Counts{})
		for id := range int64(partitions) {
			s.write(id, plain("m")...)
		}
		s.control.Intercept(func(topicd.Passing) topicd.Fault { return topicd.Fault{Delay: 50 * time.Millisecond} })

		began := time.Now()
		s.wantClosedCounts(of, consumer.Counts{Visible: partitions})
		if took := time.Since(began); took > time.Second {
			t.Errorf("the count took %s", took)
		}
	})
}

func TestOnlyAClientsCountCompletesAMove(t *testing.T) {
	for name, wait := range map[string]time.Duration{"at once": 0, "after the message has expired": 2 * time.Hour} {
		t.Run(name, func(t *testing.T) {
			withAged(t, func(t *testing.T, a *aged) {
				a.allowMoves()
				a.write(0, plain("m")...)
				a.interruptMove()()
				testcheck.Elapse(wait)

				_, err := a.c.Depth(t.Context(), a.of)
				testcheck.Must(t, err)
				a.c.Overview(t.Context(), a.of)
				a.search(0)
				if a.c.Open(a.of) {
					t.Fatal("monitoring has opened the queue")
				}

				_, err = a.c.CountsAt(t.Context(), a.of, nil)
				testcheck.Must(t, err)
				testcheck.Elapse(time.Minute)
				if got := a.stored(t, dead); !slices.Equal(got, []string{"m"}) {
					t.Errorf("the target has %q", got)
				}

				a.restart()
				a.wantClosedCounts(a.of, consumer.Counts{})
			})
		})
	}
}
