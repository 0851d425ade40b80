// Package redrive tests the moves of messages between queues. Dead-lettering, move tasks, and which queues receive a
// moved or replayed message belong here, also under faults.
package redrive
