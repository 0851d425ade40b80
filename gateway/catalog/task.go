package catalog

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"sqsgate/gateway/catalog/internal/replica"
)

var (
	// ErrTaskActive means that the queue has an active move task already.
	ErrTaskActive = errors.New("a move task is active")
	// ErrTooManyTasks means that the limit of active move tasks is reached.
	ErrTooManyTasks = errors.New("too many move tasks are active")
)

// Progress is a report from the gateway that runs a task.
type Progress struct {
	Status TaskStatus
	Moved  int64
	Reason string
	Cursor string
	// Plan and ToMove are set once, by a replay (a task that resends deleted messages) that counts its messages only
	// after it has started. A move task sets ToMove with its Cursor.
	Plan   string
	ToMove int64
	Owner  string
	// Was is the previous owner if Owner is taking over the task, and "" otherwise.
	Was string
}

// StartTask creates a RUNNING task for the queue t.Source, with t's ID, Destination, Confined, Rate,
// Started, ToMove, Replay, Cursor, Plan and Owner. It returns the errors of Get, ErrTaskActive or ErrTooManyTasks.
func (c *Catalog) StartTask(ctx context.Context, t Task) (Task, error) {
	e, err := c.resolver.catchUpAndResolve(ctx, t.Source)
	if err != nil {
		return Task{}, err
	}
	return appendTask(ctx, c.log, replica.Record{Op: replica.OpTask, Name: e.Name, Incarnation: e.Incarnation, Task: &replica.TaskRecord{
		ID: t.ID, Destination: t.Destination, Rate: t.Rate, Started: t.Started, ToMove: t.ToMove, Owner: t.Owner,
		Confined: t.Confined, Replay: t.Replay, Plan: t.Plan, Cursor: t.Cursor,
	}})
}

// ReportTask records the progress of an active task. It returns ErrNotFound if the task has
// finished or has another owner.
func (c *Catalog) ReportTask(ctx context.Context, t Task, p Progress) (Task, error) {
	return appendTask(ctx, c.log, replica.Record{Op: replica.OpProgress, Name: t.Source, Incarnation: t.Incarnation, Task: &replica.TaskRecord{
		ID: t.ID, Status: p.Status, Moved: p.Moved, Reason: p.Reason, Owner: p.Owner, Was: p.Was, Cursor: p.Cursor,
		Plan: p.Plan, ToMove: p.ToMove,
	}})
}

// ConfirmTaskOwner reads the catalog log to its end, and returns ErrNotFound unless t.Owner is still the task's owner.
func (c *Catalog) ConfirmTaskOwner(ctx context.Context, t Task) error {
	if err := c.log.SharedCatchUp(ctx); err != nil {
		return err
	}
	if !slices.ContainsFunc(c.Tasks(t.Source), func(now Task) bool { return now.ID == t.ID && now.Owner == t.Owner }) {
		return ErrNotFound
	}
	return nil
}

// CancelTask asks the owner of a RUNNING task to stop it. It returns ErrNotFound if the task does
// not exist or is not running.
func (c *Catalog) CancelTask(ctx context.Context, source, id string) (Task, error) {
	e, err := c.resolver.catchUpAndResolve(ctx, source)
	if err != nil {
		return Task{}, err
	}
	return appendTask(ctx, c.log, replica.Record{Op: replica.OpCancel, Name: e.Name, Incarnation: e.Incarnation, Task: &replica.TaskRecord{ID: id}})
}

func appendTask(ctx context.Context, log *replica.Log, r replica.Record) (Task, error) {
	o, err := log.Append(ctx, r)
	if err == nil {
		switch o.Verdict {
		case replica.Applied:
			return o.Task, nil
		case replica.Exists:
			err = ErrTaskActive
		case replica.Busy:
			err = ErrTooManyTasks
		case replica.Absent, replica.Outdated:
			err = ErrNotFound
		}
	}
	return Task{}, fmt.Errorf("writing a move task of queue %s: %w", r.Name, err)
}
