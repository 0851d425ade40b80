package meter

import "iter"

// Counter is a sum.
type Counter interface{ Add(float64) }

// Histogram is a distribution.
type Histogram interface{ Observe(float64) }

// Set has the instruments of one pool. All are safe for concurrent use. Package prom says what each one measures.
type Set struct {
	Messages, Bytes, Producers               Counter
	Reconnects, Lookups, Rerouted, Anonymous Counter
	Admission, Batch, Latency                Histogram
	// Failed and Throttled count one message, by its reason.
	Failed, Throttled func(reason string)
	// Watch is called once, with a sequence that yields the current counts in order of topic and partition.
	Watch func(iter.Seq[Partition]) error
}

// Partition has the counts of a pool's writes to one partition.
type Partition struct {
	Topic                      string
	ID                         int64
	Messages, Bytes, Throttled int64
}

// Discard returns a Set that records nothing.
func Discard() *Set {
	var d discard
	return &Set{
		Messages: d, Bytes: d, Producers: d, Reconnects: d, Lookups: d, Rerouted: d, Anonymous: d,
		Admission: d, Batch: d, Latency: d,
		Failed:    func(string) {},
		Throttled: func(string) {},
		Watch:     func(iter.Seq[Partition]) error { return nil },
	}
}

type discard struct{}

func (discard) Add(float64)     {}
func (discard) Observe(float64) {}
