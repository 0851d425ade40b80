package report

import "fmt"

// Operations accounts for every operation that was due in the measured time, whenever it ended.
// Without a rate, an operation is due when it starts.
type Operations struct {
	Due          int64 `json:"due"` // the sum of the next five
	Completed    int64 `json:"completed"`
	Failed       int64 `json:"failed"` // a call or an entry of a batch failed
	TimedOut     int64 `json:"timed_out"`
	Interrupted  int64 `json:"interrupted"` // in flight when the load was stopped
	NeverStarted int64 `json:"never_started"`

	Target   float64 `json:"target"`   // per second, of all merged processes; 0 means as fast as possible
	Achieved int64   `json:"achieved"` // completed within the measured time, whenever they were due
	// Partial adds up the accepted shares of the operations that ended within the measured time and failed only
	// in some entries of a batch. Three accepted entries of ten count as 0.3.
	Partial float64 `json:"partial,omitempty"`

	Connections     int     `json:"connections"` // at the end
	ConnectionLimit int     `json:"connection_limit"`
	FastestMS       float64 `json:"fastest_ms"` // shortest response time, including the warm-up; 0 without a rate
	CPUShare        float64 `json:"cpu_share"`  // of the cores that sqsload may use; the highest of merged processes

	// The shortest calls that carried messages, including the warm-up.
	FastestReceiveMS float64 `json:"fastest_receive_ms,omitempty"`
	FastestDeleteMS  float64 `json:"fastest_delete_ms,omitempty"`
}

// Target returns the operations per second that all processes of the run were to reach, or 0 without a rate.
func (r *Run) Target() float64 {
	if r.Operations != nil {
		return r.Operations.Target
	}
	return r.Rate
}

func (o *Operations) text() string {
	text := fmt.Sprintf("%d operations were due: %d completed, %d failed, %d timed out, %d never started",
		o.Due, o.Completed, o.Failed, o.TimedOut, o.NeverStarted)
	if o.Interrupted > 0 {
		text += fmt.Sprintf(", %d interrupted", o.Interrupted)
	}
	return text + "."
}

// joinOperations adds up the operations of concurrent runs. It returns nil if a report lacks them.
func joinOperations(runs []*Run) *Operations {
	sum := &Operations{}
	for _, r := range runs {
		o := r.Operations
		if o == nil {
			return nil
		}

		sum.Due += o.Due
		sum.Completed += o.Completed
		sum.Failed += o.Failed
		sum.TimedOut += o.TimedOut
		sum.Interrupted += o.Interrupted
		sum.NeverStarted += o.NeverStarted
		sum.Target += o.Target
		sum.Achieved += o.Achieved
		sum.Partial += o.Partial
		sum.Connections += o.Connections
		sum.ConnectionLimit += o.ConnectionLimit
		sum.FastestMS = max(sum.FastestMS, o.FastestMS) // A distant machine must not look like waiting sends.
		sum.FastestReceiveMS = max(sum.FastestReceiveMS, o.FastestReceiveMS)
		sum.FastestDeleteMS = max(sum.FastestDeleteMS, o.FastestDeleteMS)
		sum.CPUShare = max(sum.CPUShare, o.CPUShare)
	}
	return sum
}
