package fanout

import "time"

const (
	// A batch is sized so that writing it takes about runTime.
	runTime = time.Second
	// minRunBytes keeps batches from shrinking to single records when writes are slow because of network latency
	// or other writers. The size grows by at most the factor runGrowth with each write.
	minRunBytes, runGrowth = 64 << 10, 4
	// A queue counts as slow until quickWrites writes in a row have taken less than runTime. A single quick write
	// proves nothing, because a partition accepts the first write after a pause at once.
	quickWrites = 2
)

// pace sizes a worker's batches by the speed of its writes. If several workers write to one queue, each measures
// its own share of the queue's throughput.
type pace struct {
	bytes   int // size of the next batch; 0 until the first write
	slowFor int // quick writes still needed before the queue counts as fast
}

func (p *pace) runBytes() int { return min(max(p.bytes, minRunBytes), maxRunBytes) }

func (p *pace) slow() bool { return p.slowFor > 0 }

// observe adjusts the batch size after a write.
func (p *pace) observe(bytes int, took time.Duration, failed bool) {
	perRunTime := int(int64(bytes) * int64(runTime) / int64(max(took, runTime/runGrowth)))
	switch {
	case failed:
		*p = pace{slowFor: quickWrites}
	case took >= runTime:
		*p = pace{bytes: perRunTime, slowFor: quickWrites}
	default:
		p.bytes = max(p.bytes, perRunTime)
		p.slowFor = max(0, p.slowFor-1)
	}
}
