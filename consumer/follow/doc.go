// Package follow is the contract between the consumer and a reader that keeps its own
// positions in the log, such as the fan-out of an SNS topic.
//
// A consumer that has a Follower leases nothing. It owns the partitions, reads each once,
// removes duplicates, journals the follower's checkpoints and commits the offset that they allow.
package follow
