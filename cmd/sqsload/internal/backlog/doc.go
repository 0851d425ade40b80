// Package backlog is the workload of the quota benchmark. Fill creates a queue with one partition and sends a
// backlog. Queue.Drain receives it with workers that fail some or all messages, and verifies every message
// with a ledger. The package knows nothing about quotas or targets.
//
// Both calls join their goroutines before they return, and have a time limit.
package backlog
