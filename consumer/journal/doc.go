// Package journal durably records a partition's leases, deletes and visibility changes in a
// separate topic.
//
// [Topics.Ensure] creates that topic. [Open] takes a partition over, and returns its [Log] and the recorded state.
// [Inspect] reads that state without taking the partition over.
//
// [Log.Append] adds records; a response that depends on them may be sent
// once Options.Acked reports success. Several appends may be in flight. They are acknowledged in
// order, and none after one that failed. An error is final for a Log: the owner closes it,
// opens it again and recovers.
//
// A data partition is a partition of the queue's own topic. Several of them can share one journal partition.
// Each data partition writes with its own producer ID, and its sequence numbers include an epoch.
// Open first appends an Epoch record, which fences every earlier owner, and then recovers from the
// journal up to that record.
//
// FORMAT.md describes the records. A Log has a goroutine that receives acknowledgements, and one that
// sends while appends are queued. Close joins both. A Scan has two while it opens its read session.
//
// The package is part of sqsgate's server, and its API can change in any release.
package journal
