package catalog_test

import (
	"context"
	"testing"

	"sqsgate/gateway/catalog"
	"sqsgate/topicd"
)

func dropExistingTopics(o *catalog.Options) { o.DropExistingTopics = true }

// The second gateway has the default of earlier releases.
func TestGatewayThatDropsExistingTopicsCompletesADeletionWithoutDoingSo(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		s.createTopic("/local/theirs")
		ctx, cancel := context.WithCancel(s.ctx())
		defer cancel()

		// The first gateway gets no further than its delete record.
		first, stop := s.gateway(func(o *catalog.Options) { o.Deleting = func(context.Context) { cancel() } })
		old := s.create(first, "theirs")
		if _, err := first.Delete(ctx, old.Name); err != nil {
			t.Fatal(err)
		}
		stop()

		second, _ := s.gateway(dropExistingTopics)
		if q := s.create(second, old.Name); q.TopicCreated != old.TopicCreated || q.Incarnation == old.Incarnation {
			t.Errorf("got %+v, want a new queue on the topic of %+v", q, old)
		}
	}, topicd.Profile251, topicd.ProfileMain)
}
