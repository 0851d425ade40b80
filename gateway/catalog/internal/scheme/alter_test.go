package scheme

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Issue"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Operations"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

const alteredTopic = "/local/t"

// withSlowAlters runs test with the clients of two gateways and a topic whose alters take a second.
func withSlowAlters(t *testing.T, test func(t *testing.T, a, b *Client, control *topicd.Control)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		store := testserver.Start(t, topicd.Options{})
		o := Options{Topics: store.Conn.Topics(), Root: "/local"}
		a, b := New(o), New(o)
		if _, err := a.Create(t.Context(), &Ydb_Topic.CreateTopicRequest{Path: alteredTopic}); err != nil {
			t.Fatal(err)
		}
		store.Control.SlowAlters(time.Second)
		test(t, a, b, store.Control)
	})
}

func TestOneGatewaysAltersDoNotConflict(t *testing.T) {
	withSlowAlters(t, func(t *testing.T, s, _ *Client, control *topicd.Control) {
		var calls sync.WaitGroup
		for i := range 10 {
			calls.Go(func() {
				req := &Ydb_Topic.AlterTopicRequest{Path: alteredTopic, AddConsumers: []*Ydb_Topic.Consumer{{Name: fmt.Sprint("c", i)}}}
				if _, err := s.Alter(t.Context(), req); err != nil {
					t.Error(err)
				}
			})
		}
		calls.Wait()
		if n := control.Calls("AlterTopic"); n != 10 {
			t.Errorf("10 alters took %d calls", n)
		}
	})
}

func TestLoserOfAlterRaceKeepsLongerRetention(t *testing.T) {
	const week = 7 * 24 * time.Hour
	for _, behind := range []time.Duration{200 * time.Millisecond, 800 * time.Millisecond} { // OVERLOADED, PRECONDITION_FAILED
		withSlowAlters(t, func(t *testing.T, winner, loser *Client, _ *topicd.Control) {
			raise := func(s *Client, consumer string, d time.Duration) {
				err := s.Change(t.Context(), alteredTopic, func(now *Ydb_Topic.DescribeTopicResult) (*Ydb_Topic.AlterTopicRequest, error) {
					return &Ydb_Topic.AlterTopicRequest{
						Path: alteredTopic, AddConsumers: []*Ydb_Topic.Consumer{{Name: consumer}},
						SetRetentionPeriod: durationpb.New(max(d, now.GetRetentionPeriod().AsDuration())),
					}, nil
				})
				if err != nil {
					t.Error(err)
				}
			}
			go raise(winner, "a", 2*week)
			testcheck.Sleep(behind)
			raise(loser, "b", week)
			got, err := loser.Describe(t.Context(), alteredTopic)
			if err != nil || len(got.GetConsumers()) != 2 || got.GetRetentionPeriod().AsDuration() != 2*week {
				t.Errorf("%v behind: consumers %v, retention %v, error %v", behind, got.GetConsumers(), got.GetRetentionPeriod().AsDuration(), err)
			}
		})
	}
}

func TestAlterRetriesAreBounded(t *testing.T) {
	for text, conflict := range map[string]bool{"Failed to execute operation: StatusPreconditionFailed": true, "another precondition": false} {
		withSlowAlters(t, func(t *testing.T, s, _ *Client, control *topicd.Control) {
			calls := 0
			control.Intercept(func(topicd.Passing) topicd.Fault {
				calls++
				return topicd.Fault{Response: &Ydb_Topic.AlterTopicResponse{Operation: &Ydb_Operations.Operation{
					Ready: true, Status: Ydb.StatusIds_PRECONDITION_FAILED, Issues: []*Ydb_Issue.IssueMessage{{Message: text}},
				}}}
			})
			_, err := s.Alter(t.Context(), &Ydb_Topic.AlterTopicRequest{Path: alteredTopic})
			rejected := ydb.Is(err, Ydb.StatusIds_PRECONDITION_FAILED)
			if calls != maxAlterAttempts || errors.Is(err, ErrUnavailable) != conflict || rejected == conflict {
				t.Errorf("%q: %d calls, error %v, rejected: %v", text, calls, err, rejected)
			}
		})
	}
}
