// Package groups describes how a load spreads over message groups and partitions.
//
// NewZipf draws the groups of messages. Spread calculates what those draws give the busiest group and
// the busiest partition, so its results do not depend on the length of a run or on what a server accepts.
package groups
