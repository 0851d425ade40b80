package redrive_test

import (
	"testing"
	"time"

	"sqsgate/codec"
	"sqsgate/gateway/internal/teststack"
	"sqsgate/internal/testcheck"
)

// A Topic API writer can claim any send time. A queue that is younger than the message must still get its copy.
func TestClaimedSendTimeDoesNotHideACopyFromAYoungerQueue(t *testing.T) {
	t.Parallel()
	teststack.WithNeighbors(t, teststack.Parts{}, "", func(t *testing.T, s *teststack.Neighbors) {
		const younger = "orders@v2"
		record, err := codec.Encode(&codec.Message{Body: []byte("m"), DelaySeconds: -1, SentMillis: time.Now().Add(time.Hour).UnixMilli()})
		testcheck.Must(t, err)
		s.Write(teststack.OrdersTopic, 0, "program", record)
		s.FailAll(s.Billing)

		testcheck.Elapse(2 * time.Second)
		s.Create(younger, nil)
		s.Drain(younger)

		s.MoveOne("")
		s.WantBodies(younger, "m")
	})
}

func TestSNSTopicYoungerThanTheOriginalPublishesItsCopy(t *testing.T) {
	t.Parallel()
	teststack.WithNeighbors(t, teststack.Parts{}, "", func(_ *testing.T, s *teststack.Neighbors) {
		s.Poison("paid")
		testcheck.Elapse(2 * time.Second)
		s.Create("audit", nil)
		s.SubscribeRaw(s.FanOut("events", teststack.Settings{"YdbTopic": s.Orders}), "audit")

		s.MoveOne("")
		s.WantBodies("audit", "paid")
	})
}
