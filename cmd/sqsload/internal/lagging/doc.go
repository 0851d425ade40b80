// Package lagging has the workloads of the SNS benchmark in which queues limit the deliveries, because
// their write quota is enforced or their lanes are new. Each workload needs a new server, and returns
// what it measured. The package knows nothing about targets.
//
// Each workload joins its goroutines before it returns, and has a time limit.
package lagging
