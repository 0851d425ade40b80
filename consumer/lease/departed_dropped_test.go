package lease

import "testing"

// Known limits: a replay sends a duplicate that was purged before the gateway read it, and a search lists one until
// the gateway has read its original.
func TestDroppedRunsAreAdmitted(t *testing.T) {
	var d departed
	d.add(span{10, 11})
	if d.mayHaveDropped(0) {
		t.Error("a short list has dropped a run")
	}
	for i := range int64(maxDepartedRuns) {
		d.add(span{12 + 2*i, 13 + 2*i})
	}
	d.add(span{13, 14}) // It joins two runs.
	if d.has(10) || !d.mayHaveDropped(10) || d.mayHaveDropped(15) {
		t.Errorf("with %d runs from %d, offset 10 is uncertain: %v, and offset 15: %v", len(d), d[0].from, d.mayHaveDropped(10), d.mayHaveDropped(15))
	}
}
