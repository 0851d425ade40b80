package series

// Series is the time series of a run, as stored in a report. Times are seconds since the start of the
// run.
type Series struct {
	Step    float64 `json:"step_seconds"` // length of a point; the last may be shorter
	Phases  []Phase `json:"phases"`
	Points  []Point `json:"points"`
	Events  []Event `json:"events,omitempty"`
	Splits  []Split `json:"splits,omitempty"`
	Tree    []Node  `json:"partitions,omitempty"` // in the order of IDs
	Omitted int     `json:"partitions_omitted,omitempty"`
	// PartitionsError is the last error from reading the partitions.
	PartitionsError string `json:"partitions_error,omitempty"`

	// Recorded has the result of Stages with true percentiles. Merged reports and those of earlier releases lack it.
	Recorded []Stage `json:"stages,omitempty"`
	// Merged means that each point has the highest percentiles of several processes, which are upper bounds.
	Merged bool `json:"merged,omitempty"`
}

// Phase is a part of the run, like warm-up or settle.
type Phase struct {
	Name string  `json:"name"`
	From float64 `json:"from"`
	To   float64 `json:"to"`
}

// Event is an occurrence that explains the results, such as a server restart.
type Event struct {
	At    float64 `json:"at"`
	Label string  `json:"label"`
}

// Point is one interval.
type Point struct {
	From   float64          `json:"from"`
	To     float64          `json:"to"`
	Calls  map[string]Call  `json:"calls,omitempty"`  // omits kinds without calls
	Errors map[string]int64 `json:"errors,omitempty"` // by "send: Code"

	InFlight int64 `json:"in_flight"` // at the end: received and not deleted
	Backlog  int64 `json:"backlog"`   // at the end: sent and not received

	Client     *Use    `json:"client,omitempty"`
	Server     *Use    `json:"server,omitempty"` // nil: not known
	Partitions []Share `json:"partitions,omitempty"`
}

// Call is one kind of call in one interval. Latencies are milliseconds.
type Call struct {
	Calls    int64   `json:"calls"`
	Messages int64   `json:"messages"`
	P50MS    float64 `json:"p50_ms"`
	P99MS    float64 `json:"p99_ms"`
	P999MS   float64 `json:"p999_ms"`
	MaxMS    float64 `json:"max_ms"`
}

// Use is what a process used in one interval.
type Use struct {
	Cores    float64 `json:"cores"` // CPU seconds per second
	Resident int64   `json:"resident_bytes"`
}

// Share is one partition in one interval.
type Share struct {
	ID      int64 `json:"id"`
	Active  bool  `json:"active"` // at the end
	Written int64 `json:"written"`
	End     int64 `json:"end"`
	Backlog int64 `json:"backlog"` // written and not committed, at the end; Unknown: -1
}

// Node is a partition in the tree of splits.
type Node struct {
	ID      int64    `json:"id"`
	From    string   `json:"from"` // key range, [from, to), in hexadecimal digits; empty: no bound
	To      string   `json:"to"`
	Parents []int64  `json:"parents,omitempty"`
	Born    float64  `json:"born"`            // when it was first seen
	Ended   *float64 `json:"ended,omitempty"` // when it was first seen inactive
}

// Split is the moment when a partition's children were first seen.
type Split struct {
	At       float64 `json:"at"`
	Parent   int64   `json:"parent"`
	Children []int64 `json:"children"`
}

// Snapshot is the state of a run after an interval, for its live view.
type Snapshot struct {
	Phase  string
	Point  Point
	Splits []Split // all so far
	Events []Event // likewise
}
