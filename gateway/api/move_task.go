package api

import (
	"encoding/base64"
	"encoding/json"
	"strconv"
)

const (
	// MaxMoveRate is the highest MaxNumberOfMessagesPerSecond.
	MaxMoveRate  = 500
	maxTasksList = 10

	sourceGoneText      = "The resource that you specified for the SourceArn parameter doesn't exist."
	destinationGoneText = "The resource that you specified for the DestinationArn parameter doesn't exist."
)

// Move task errors with constant messages.
var (
	ErrTaskSourceGone      = &Error{Kind: ResourceNotFound, Message: sourceGoneText}
	ErrTaskDestinationGone = &Error{Kind: ResourceNotFound, Message: destinationGoneText}
	ErrTaskSourceNoDLQ     = &Error{Kind: InvalidParameterValue, Message: "Source queue must be configured as a Dead Letter Queue."}
	ErrTaskToItself        = &Error{Kind: InvalidParameterValue, Message: "Source queue arn and destination queue arn cannot be the same."}
	ErrTaskQueueType       = &Error{Kind: InvalidParameterValue, Message: "Source queue and destination queue must be of the same type."}
	ErrTaskActive          = &Error{Kind: InvalidParameterValue, Message: "There is already a task running. Only one active task is allowed for a source queue arn at a given time."}
	ErrTaskHandle          = &Error{Kind: InvalidParameterValue, Message: "Value for parameter TaskHandle is invalid."}
	ErrTaskGone            = &Error{Kind: ResourceNotFound, Message: "Task does not exist."}
	ErrTaskOver            = &Error{Kind: InvalidParameterValue, Message: "Only active tasks can be cancelled."}
)

// CheckStartMoveTask checks the parameters of a StartMessageMoveTask.
func CheckStartMoveTask(r *StartMoveTaskRequest) error {
	if r.SourceARN == "" {
		return Missing("SourceArn")
	}
	if r.Rate.Set && (r.Rate.Value < 1 || r.Rate.Value > MaxMoveRate) {
		return Errorf(InvalidParameterValue, "Value for parameter MaxNumberOfMessagesPerSecond is invalid. Reason: You must enter a number that's between 1 and %d.", MaxMoveRate)
	}
	return nil
}

// CheckListMoveTasks checks the parameters of a ListMessageMoveTasks and returns
// the maximum number of tasks to list.
func CheckListMoveTasks(r *ListMoveTasksRequest) (int, error) {
	if r.SourceARN == "" {
		return 0, Missing("SourceArn")
	}
	if r.MaxResults.Set && (r.MaxResults.Value < 1 || r.MaxResults.Value > maxTasksList) {
		return 0, InvalidValue("MaxResults", strconv.FormatInt(r.MaxResults.Value, 10), "Must be between 1 and 10, if provided.")
	}
	return int(r.MaxResults.Or(1)), nil
}

// TaskHandle is a decoded task handle.
type TaskHandle struct {
	TaskID    string `json:"taskId"`
	SourceARN string `json:"sourceArn"`
}

// String encodes the handle as AWS does, as base64 of JSON.
func (h TaskHandle) String() string {
	b, err := json.Marshal(h)
	if err != nil {
		panic("api: cannot encode a task handle: " + err.Error())
	}
	return base64.StdEncoding.EncodeToString(b)
}

// ParseTaskHandle decodes a handle. It returns ErrTaskHandle for a malformed one.
func ParseTaskHandle(handle string) (TaskHandle, error) {
	if handle == "" {
		return TaskHandle{}, Missing("TaskHandle")
	}
	var h TaskHandle
	b, err := base64.StdEncoding.DecodeString(handle)
	decoded := err == nil && json.Unmarshal(b, &h) == nil
	if !decoded || h.TaskID == "" || h.SourceARN == "" {
		return TaskHandle{}, ErrTaskHandle
	}
	return h, nil
}
