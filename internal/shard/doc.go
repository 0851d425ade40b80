// Package shard divides a queue into equal ranges of the 128-bit key space, and names those parts.
//
// A topic server creates partitions with equal key ranges, and a split stays within its parent's range.
// If a topic starts with a multiple of n partitions, each of its partitions therefore lies in one of n
// shards forever, and no boundary has to be stored. The package is pure.
package shard
