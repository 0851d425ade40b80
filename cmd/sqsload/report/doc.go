// Package report defines the results of a load test, and reads, writes, merges and
// prints them. Each report includes the load's settings and the machine, because
// results cannot be interpreted without them.
package report
