// Package outage has the workload of the backlogs benchmark: many backlogs whose workers all return at once. It knows
// nothing about servers or targets.
//
// Fill creates the queues of a Shape and sends their backlogs. Backlogs.Work runs a slow worker for each queue, and measures
// the waits of a small healthy queue beside them. Both join their goroutines before they return. Backlogs.Lost then compares
// the counts of the queues with what was sent and deleted.
package outage
