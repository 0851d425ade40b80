package consumer

import (
	"testing"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer/lease"
	"sqsgate/consumer/relay"
	"sqsgate/partition"
)

func TestRules(t *testing.T) {
	r := newRules(&Spec{Topic: "/local/q.fifo", FIFO: true, Settings: Settings{
		MaxReceiveCount: 3, DeadLetterTopic: "/local/dead.fifo", DeadLetterConsumer: "c", DeadLetterTarget: 77,
	}}, &Options{Writers: new(partition.Pool)})
	if got := r.config().MaxReceives; got != 3 {
		t.Errorf("messages move after %d receives, want 3", got)
	}
	keyOf := func(id, group string) lease.Hash {
		key, _ := r.deduplicationKey(0, 0, codec.Record{ProducerID: "sqsgate/a"}, id, group)
		return key
	}
	if keyOf("id", "a") != keyOf("id", "b") {
		t.Error("scope queue: the id is another one in another group")
	}
	if keyOf("", "a") != (lease.Hash{}) {
		t.Error("a message without an id has a key")
	}
	for _, target := range []uint64{toDeadLetters, 77} {
		if to, ok := r.deadLetters(target, *r.settings.Load()); !ok || to.Topic != "/local/dead.fifo" {
			t.Errorf("target %d leads to %v, %t", target, to, ok)
		}
	}
	if _, ok := r.deadLetters(78, *r.settings.Load()); ok {
		t.Error("the policy's queue takes moves that began for another")
	}

	changed := Settings{Delay: time.Second}
	r.PerGroup = func() bool { return true }
	if !r.configure(changed) || r.configure(changed) {
		t.Error("configure does not tell whether settings differ")
	}
	if got := r.config(); got.MaxReceives != 0 || got.Delay != 1000 {
		t.Errorf("the machines obey %+v", got)
	}
	if keyOf("id", "a") == keyOf("id", "b") {
		t.Error("scope message group: the id is the same in another group")
	}
}

// A subscription with its own consumer has another incarnation than the SNS topic that stamps its messages.
func TestSubscriptionComparesStampedAndUnstampedSends(t *testing.T) {
	r := newRules(&Spec{FIFO: true, Incarnation: 1, Relay: struct{ relay.Router }{}}, &Options{})
	stamped, err := codec.EncodeStamped(&codec.Message{}, &codec.Stamp{Incarnation: 2})
	if err != nil {
		t.Fatal(err)
	}
	original, _ := r.deduplicationKey(0, 0, codec.Record{ProducerID: "sqsgate/a"}, "id", "g")
	if again, _ := r.deduplicationKey(1, 0, stamped, "id", "g"); again != original {
		t.Error("a stamped copy has another key than its original")
	}
}
