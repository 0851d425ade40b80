package catalog_test

import (
	"slices"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/topicd"
)

func TestResetPeriodIsRepairedForEachKindOfQueue(t *testing.T) {
	onProfiles(t, func(_ *testing.T, s *server) {
		c, _ := s.gateway(scanEachMinute)
		s.createTopic("/local/theirs", consumer, "found")

		var queues []catalog.Queue
		for _, name := range []string{"own", "own@added", "theirs", "theirs@found", "theirs@added"} {
			queues = append(queues, s.createWith(c, name, nil))
		}
		testcheck.Sleep(2 * time.Minute)

		reset := &Ydb_Topic.AlterConsumer_SetAvailabilityPeriod{SetAvailabilityPeriod: durationpb.New(time.Second)}
		for _, q := range queues {
			change := &Ydb_Topic.AlterConsumer{Name: q.Consumer, AvailabilityPeriodAction: reset}
			s.alter(&Ydb_Topic.AlterTopicRequest{Path: q.Topic, AlterConsumers: []*Ydb_Topic.AlterConsumer{change}})
		}

		testcheck.Sleep(16 * time.Minute)
		for _, q := range queues {
			s.wantKept(q, fourDays)
		}
	}, topicd.ProfileNewest)
}

func TestNoFailedCallChangesWhatADeletionDrops(t *testing.T) {
	for name, others := range map[string][]string{"last consumer": nil, "shared topic": {"shop"}} {
		t.Run(name, func(t *testing.T) {
			testserver.FailEachCall(t, func(t *testing.T, fault *testserver.CallFault) {
				onProfiles(t, func(t *testing.T, s *server) {
					c, _ := s.gateway(scanEachMinute)
					q := s.createWith(c, "q", nil)
					for _, other := range others {
						s.alter(&Ydb_Topic.AlterTopicRequest{Path: q.Topic, AddConsumers: []*Ydb_Topic.Consumer{{Name: other}}})
					}
					testcheck.Sleep(time.Second)

					var err error
					fault.During(t, s.control, func() { _, err = c.Delete(s.ctx(), "q") })
					testcheck.Sleep(2 * time.Minute) // A scan completes a drop that has failed.

					var left []string
					for _, described := range s.describe(q.Topic).GetConsumers() {
						mayStay := err != nil && fault.Hit() && described.GetName() == q.Consumer
						if !mayStay {
							left = append(left, described.GetName())
						}
					}
					if !slices.Equal(left, others) {
						t.Errorf("Delete returns %v and leaves the consumers %q, want %q", err, left, others)
					}
				}, topicd.ProfileNewest)
			})
		})
	}
}
