// Package fairness holds what a partition and its queue share for fair queuing. A tenant is a message group of a
// standard queue. [Usage] says how much of the workers a tenant occupies, and whether that makes it noisy. A partition
// describes its waiting messages with an [Offer], and a receive limits its request with a [Scope].
//
// The package makes no choices. Package lease chooses among a partition's messages, and package rotation among a
// queue's partitions. It is pure: it has no I/O, clock or goroutine, and all times are in ms since the epoch.
package fairness
