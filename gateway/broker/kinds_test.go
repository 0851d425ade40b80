package broker

import (
	"errors"
	"math"
	"slices"
	"testing"

	"sqsgate/consumer"
	"sqsgate/gateway/broker/forward"
)

// The linter finds a kind without a row. This test finds a row that is incomplete.
func TestEveryKindIsDescribed(t *testing.T) {
	t.Parallel()
	var names []string
	for number := 1; number <= math.MaxUint8; number++ {
		k := kind(number)
		d := k.describe()
		if d.name == "" {
			if checkOperation(&forward.Operation{Kind: uint8(k)}) == nil || d.run != nil || d.notify != nil {
				t.Errorf("kind %d has no name, but can run", number)
			}
			continue
		}
		if number != len(names)+1 {
			t.Errorf("kind %d has no row", number-1)
		}
		if slices.Contains(names, d.name) {
			t.Errorf("two kinds are named %s", k)
		}
		names = append(names, d.name)
		if d.retry == 0 {
			t.Errorf("%s has no retry rule", k)
		}
		if d.late == 0 {
			t.Errorf("%s has no rule for a late attempt", k)
		}
		if d.late != lateRejected && d.retry != retryUnchanged {
			t.Errorf("%s is not idempotent, so a late attempt must be rejected", k)
		}
		if d.late == lateRejected && d.notify != nil {
			t.Errorf("%s has no response, so it cannot carry a stamp", k)
		}
		if (d.run == nil) == (d.notify == nil) {
			t.Errorf("%s must have either run or notify", k)
		}
		pinned := slices.ContainsFunc(goldenExchanges(), func(e exchange) bool { return e.op.kind == k })
		if d.run != nil && !pinned {
			t.Errorf("goldenExchanges lacks %s", k)
		}
	}
}

// These retries end before they reach the consumer, which the broker here does not have.
func TestRetriesInDoubt(t *testing.T) {
	t.Parallel()
	for _, k := range []kind{opMove, opReturn} {
		o := new(Broker).perform(t.Context(), new(Queue), &operation{kind: k, repeated: true})
		if !errors.Is(o.err, consumer.ErrInDoubt) {
			t.Errorf("a repeated %s ends with %v", k, o.err)
		}
	}
	for _, op := range []operation{{kind: opMove}, {kind: opReturn}, {kind: opReturn, repeated: true, seen: true}} {
		if op.kind.describe().retry.rejects(&op) {
			t.Errorf("%+v is rejected", op)
		}
	}
}
