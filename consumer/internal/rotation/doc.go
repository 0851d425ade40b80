// Package rotation decides the order in which a receive asks the partitions of a queue. [Planner.Plan] has the rule, and
// ADR 58 has its reasons. Package fairness defines ordinary messages, failing messages and noisy tenants.
//
// The order is a function of the partitions' published states and the queue's [Turns]. The package has no I/O, clock or
// goroutine. Concurrent receives share the Turns, and each has its own Planner.
package rotation
