package gateway_test

import (
	"testing"
	"time"

	"sqsgate/codec"
	"sqsgate/internal/testcheck"
)

// A Topic API writer can claim any send time. A queue that is younger than the message must still get its copy.
func TestClaimedSendTimeDoesNotHideACopyFromAYoungerQueue(t *testing.T) {
	t.Parallel()
	withNeighbors(t, parts{}, "", func(t *testing.T, s *neighbors) {
		const younger = "orders@v2"
		record, err := codec.Encode(&codec.Message{Body: []byte("m"), DelaySeconds: -1, SentMillis: time.Now().Add(time.Hour).UnixMilli()})
		testcheck.Must(t, err)
		s.write(ordersTopic, 0, "program", record)
		s.failAll(s.billing)

		testcheck.Elapse(2 * time.Second)
		s.create(younger, nil)
		s.drain(younger)

		s.moveOne("")
		s.wantBodies(younger, "m")
	})
}

func TestSNSTopicYoungerThanTheOriginalPublishesItsCopy(t *testing.T) {
	t.Parallel()
	withNeighbors(t, parts{}, "", func(_ *testing.T, s *neighbors) {
		s.poison("paid")
		testcheck.Elapse(2 * time.Second)
		s.create("audit", nil)
		s.subscribeRaw(s.fanOut("events", settings{"YdbTopic": s.orders}), "audit")

		s.moveOne("")
		s.wantBodies("audit", "paid")
	})
}
