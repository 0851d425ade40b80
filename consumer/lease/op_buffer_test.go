package lease

import "testing"

func TestBurstOfOpsLeavesNoLargeBuffer(t *testing.T) {
	const burst = 8 * retainedOps
	m := new(Machine)
	for offset := range int64(burst) {
		m.emit(Op{Kind: OpID, Offset: offset})
	}

	if taken := len(m.TakeOps(nil)); taken != burst || cap(m.ops) > retainedOps {
		t.Errorf("%d of %d ops were taken, and room for %d is kept", taken, burst, cap(m.ops))
	}
}
