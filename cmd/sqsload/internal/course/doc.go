// Package course finds what the totals of a run hide in its time series: the time from which the
// rate held, the pauses of the server, and short spikes of latency. Its functions are pure, and
// their resolution is one interval of the series.
package course
