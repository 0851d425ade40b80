package consumer

import (
	"testing"

	"sqsgate/consumer/follow"
	"sqsgate/internal/ydb/turns"
)

func TestStoppedFollowerHoldsNoTurn(t *testing.T) {
	budget := turns.New(10)
	f := &feed{batches: make([]follow.Batch, 1)}
	respond := func() {
		turn := budget.Request(turns.Read{Bytes: 1}, func() {})
		f.retain(turn)
		turn.End()
	}

	respond()
	f.returned.Store(true)
	f.endTurns()
	respond()

	if used := budget.Used(); used != 0 {
		t.Errorf("%d bytes are still used", used)
	}
}
