// Package series records the results of a run over time. Workers report their calls to a [Recorder],
// and a [Watcher] polls a [Source] for the queue's partitions.
//
// The Recorder's counters are striped, so that workers seldom contend. Cut ends an interval: it
// creates a point from the counts since the last Cut, the given gauges and the last observed
// partitions. Latencies are HDR histograms, of which a point keeps only the non-empty buckets.
//
// Memory is bounded. At Limit points, adjacent points are merged and the step doubles, so a long run
// has coarser points instead of more. Merging adds histograms and counts, and estimates nothing. The
// numbers of error codes and partitions are also limited.
package series
