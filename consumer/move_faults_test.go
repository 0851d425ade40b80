package consumer_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/consumer"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// failCalls fails the calls for a topic whose method has a prefix.
func (s *stack) failCalls(method, path string) (mend func()) {
	return s.control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
		if strings.HasPrefix(p.Method, method) && p.Path == path {
			f.Status = unavailable
		}
		return f
	})
}

func TestMoveOutlastsAnOutageOfEachStep(t *testing.T) {
	for _, outage := range []struct{ method, path string }{{"StreamRead", topic}, {"Describe", dead}, {"StreamWrite", dead}} {
		bubble(t, 1, func(t *testing.T, s *stack) {
			s.moving(t)
			q := s.c.Queue(oneReceive())
			s.write(0, plain("m")...)
			m := s.want(q, "m")["m"]
			s.hide(q, m, 0)

			mend := s.failCalls(outage.method, outage.path)
			s.wantNone(q, time.Second) // The move begins.
			after(t, time.Minute)
			s.wantCounts(q, 0, 1, 0)
			if err := q.Delete(t.Context(), []string{m.Handle})[0]; !errors.Is(err, consumer.ErrUnavailable) {
				t.Errorf("%v: deleting a message that is being moved returned %v", outage, err)
			}

			mend()
			after(t, time.Minute)
			s.wantCounts(q, 0, 0, 0)
			if got := s.stored(t, dead); !slices.Equal(got, []string{"m"}) {
				t.Errorf("%v: the dead letters are %q", outage, got)
			}
		})
	}
}

// The next owner must find out what its predecessor has written, although the target has forgotten its sequence numbers
// and cannot be read at first.
func TestMoveInDoubtIsResolvedByTheNextOwner(t *testing.T) {
	for name, change := range map[string]func(*stack){
		"unchanged": func(*stack) {},
		"split":     func(s *stack) { testcheck.Must(s.t, s.control.Split(dead, 0)) },
		"deleted": func(s *stack) {
			_, err := ydb.AlterTopic(s.t.Context(), s.conn.Topics(), &Ydb_Topic.AlterTopicRequest{Path: dead, DropConsumers: []string{shared}})
			testcheck.Must(s.t, err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, s *stack) {
				s.createSplitting(dead)
				q := s.c.Queue(oneReceive())
				s.write(0, plain("m")...)
				s.hide(q, s.want(q, "m")["m"], 0)
				acknowledge := s.control.HoldAcks(dead)
				s.wantNone(q, time.Second) // The move begins.

				s.control.ForgetProducers(dead, 0)
				s.restart()
				acknowledge()
				change(s)
				mend := s.failCalls("StreamRead", dead)
				q = s.c.Queue(oneReceive())
				s.wantNone(q, time.Minute)
				mend()
				s.wantNone(q, time.Minute)

				s.wantCounts(q, 0, 0, 0)
				target, err := ydb.Describe(t.Context(), s.conn.Topics(), ydb.DescribeRequest{Path: dead, Stats: true})
				testcheck.Must(t, err)
				copies := int64(0)
				for _, p := range target.Partitions {
					copies += p.End
				}
				if copies != 1 {
					t.Errorf("the target has %d copies", copies)
				}
			})
		})
	}
}
