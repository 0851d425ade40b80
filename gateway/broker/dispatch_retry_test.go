package broker

import (
	"errors"
	"reflect"
	"testing"
	"testing/synctest"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/broker/homes"
	"sqsgate/gateway/catalog"
	"sqsgate/partition"
)

// A retry carries only the messages that failed with a retryable error, and its results keep their places.
func TestRetryOfASend(t *testing.T) {
	t.Parallel()
	messages := []codec.Message{{GroupID: "stored"}, {GroupID: "retried"}, {GroupID: "rejected"}, {GroupID: "throttled"}}
	a := attempt{op: operation{kind: opSend, messages: messages}, all: outcome{sent: make([]Sent, 4)}, which: []int{0, 1, 2, 3}}
	err := a.take(outcome{sent: []Sent{{MessageID: "0"}, {Err: partition.ErrUnavailable}, {Err: partition.ErrRejected}, {Err: consumer.ErrMoved}}})
	if want := []codec.Message{messages[1], messages[3]}; !errors.Is(err, homes.ErrAgain) || !reflect.DeepEqual(a.op.messages, want) {
		t.Fatalf("%v; the retry has %+v, want %+v", err, a.op.messages, want)
	}
	sent := a.result(a.take(outcome{sent: []Sent{{MessageID: "1"}, {Err: partition.ErrThrottled}}})).sent
	if sent[0] != (Sent{MessageID: "0"}) || sent[1] != (Sent{MessageID: "1"}) || !errors.Is(sent[2].Err, partition.ErrRejected) ||
		!errors.Is(sent[3].Err, partition.ErrUnavailable) || errors.Is(sent[3].Err, partition.ErrThrottled) {
		t.Errorf("the results are %+v", sent)
	}
}

func TestEndWaitsEndsAForwardedPoll(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBroker(t, catalog.Options{})
		a := &attempt{broker: b, op: operation{kind: opReceive}}
		waits, cancel := a.untilDisconnect(t.Context())
		defer cancel()
		synctest.Wait()
		if waits.Err() != nil {
			t.Fatal("the poll ended before EndWaits")
		}
		b.EndWaits()
		synctest.Wait()
		if waits.Err() == nil {
			t.Error("the poll continues after EndWaits")
		}
	})
}
