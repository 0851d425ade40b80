// Package topology describes the partitions of a queue's topic: which of them accept writes, how they descend from
// each other by splits, and how far the queue's consumer has committed them.
//
// The package is pure. It does no I/O and knows nothing of the owners that serve the partitions. A Map is not safe
// for concurrent use.
package topology
