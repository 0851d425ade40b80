package fairness

// Effort measures recent processing time: the number of messages in flight, integrated over time in ms.
// All values are halved at the end of each effortPeriod, which preserves their ratios.
type Effort struct {
	Millis int64
	At     int64 // the time up to which the processing time is counted
}

const (
	effortPeriod = 60_000
	// effortPeriods is the number of periods after which an Effort has converged if the number of
	// messages in flight is constant.
	effortPeriods = 62
)

// Upto returns the processing time as of now. inFlight is the number of messages that have been in flight since e.At.
// now must not be before e.At, because the halving cannot be undone.
func (e Effort) Upto(now int64, inFlight int) int64 {
	periods := now/effortPeriod - e.At/effortPeriod
	if inFlight == 0 {
		return e.Millis >> min(periods, effortPeriods)
	}

	for range min(periods, effortPeriods) {
		end := e.At - e.At%effortPeriod + effortPeriod
		e.Millis = (e.Millis + int64(inFlight)*(end-e.At)) / 2
		e.At = end
	}
	if periods > effortPeriods {
		e.At = now - now%effortPeriod
	}

	return e.Millis + int64(inFlight)*(now-e.At)
}
