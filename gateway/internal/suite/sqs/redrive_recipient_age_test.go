package sqs_test

import (
	"testing"
	"time"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// A Topic API writer can claim any send time. A queue that is younger than the message must still get its copy.
func TestClaimedSendTimeDoesNotHideACopyFromAYoungerQueue(t *testing.T) {
	t.Parallel()
	withNeighbors(t, teststack.Options{}, "", func(t *testing.T, s *neighbors) {
		const younger = "orders@v2"
		record, err := codec.Encode(&codec.Message{Body: []byte("m"), DelaySeconds: -1, SentMillis: time.Now().Add(time.Hour).UnixMilli()})
		testcheck.Must(t, err)
		s.WriteRecords("/local/orders", 0, "program", record)
		s.FailAll(s.billing)

		testcheck.Elapse(2 * time.Second)
		s.CreateQueue(younger, nil)
		s.Drain(younger)

		s.moveOne("")
		s.WantDrained(younger, "m")
	})
}

func TestSNSTopicYoungerThanTheOriginalPublishesItsCopy(t *testing.T) {
	t.Parallel()
	withNeighbors(t, teststack.Options{}, "", func(_ *testing.T, s *neighbors) {
		s.poison("paid")
		testcheck.Elapse(2 * time.Second)
		s.CreateQueue("audit", nil)
		s.SubscribeRaw(s.CreateSNSTopic("events", teststack.Attributes{"YdbTopic": s.orders}), "audit")

		s.moveOne("")
		s.WantDrained("audit", "paid")
	})
}
