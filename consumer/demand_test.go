package consumer_test

import (
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
)

// The cache has room for one blob. Three queues that are only counted must leave it to the one that is drained.
func TestCountedQueuesYieldTheCache(t *testing.T) {
	const messages = 2 * quotaBlob / quotaBody

	inEachMode(t, func(t *testing.T, m mode) {
		s := openUnderQuota(t, 1, m.apply, func(o *consumer.Options) { o.BodyCacheBytes = 2 * quotaBlob })
		defer s.close()
		s.writeAtQuota(0, messages, func(*message, int) {})

		for _, name := range []string{"a", "b", "c"} {
			s.alter(&Ydb_Topic.AlterTopicRequest{Path: topic, AddConsumers: []*Ydb_Topic.Consumer{{Name: name}}})
			counted := spec(false)
			counted.Consumer = name
			_, err := s.c.CountsAt(t.Context(), counted, nil)
			testcheck.Must(t, err)
		}
		testcheck.Elapse(20 * time.Second)

		before := s.control.ChargedReadBytes(topic)
		s.control.Delay("StreamRead", 10, time.Millisecond) // The queue must not read ahead before the first receive.
		q := s.standard()
		for left := messages; left > 0; {
			got := s.receiveFor(q, time.Minute, time.Minute)
			if len(got) == 0 {
				t.Fatalf("%d messages were not delivered", left)
			}
			s.c.Free(got)
			s.delete(q, got...)
			left -= len(got)
		}

		if read := s.control.ChargedReadBytes(topic) - before; read > messages*quotaBody*11/10 {
			t.Errorf("the drain has read %d bytes to deliver %d", read, messages*quotaBody)
		}
	})
}
