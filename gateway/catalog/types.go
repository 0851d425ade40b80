package catalog

import (
	"sqsgate/gateway/catalog/internal/admission"
	"sqsgate/gateway/catalog/internal/replica"
)

// These types are part of the stored catalog, so the packages that read and check it define them.
type (
	// Queue is the state of a queue at one point in time. Its maps are shared and must not be modified.
	Queue = replica.Queue
	// Task moves the messages of a dead-letter queue to another queue, or back to their original queues.
	Task = replica.Task
	// TaskStatus is the state of a move task, as SQS names it.
	TaskStatus = replica.TaskStatus
	// Deployment holds the settings that map queue names to topics and consumers.
	Deployment = replica.Deployment
	// SettingsError means that a setting of this gateway contradicts the stored state.
	SettingsError = admission.SettingsError
)

// The states of a task. The first two are active, the others final.
const (
	TaskRunning    = replica.TaskRunning
	TaskCancelling = replica.TaskCancelling
	TaskCompleted  = replica.TaskCompleted
	TaskCancelled  = replica.TaskCancelled
	TaskFailed     = replica.TaskFailed
)

// ParseDeployment is the inverse of Deployment.String.
func ParseDeployment(text string) (Deployment, error) { return replica.ParseDeployment(text) }
