// Package backlog has the workloads of the quota benchmark. It knows nothing about quotas or targets.
//
// Fill creates a queue with one partition and sends a backlog. Queue.Drain receives it with workers that fail
// some or all messages, and verifies every message with a ledger.
//
// FillStall sends a backlog that workers take slowly or cannot take yet. Stall.Run measures how long healthy
// messages wait beside it.
//
// All these calls join their goroutines before they return, and have time limits.
package backlog
