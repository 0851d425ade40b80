package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/cmd/internal/migrate"
	"sqsgate/gateway/api"
)

// These texts say what an import means for the consumers of other applications.
const (
	consumersOfSave   = "the file does not recreate them"
	consumersOfSource = "neither they nor their unread messages are moved, so let them catch up, and add them at the target after the move"
	consumersOfTarget = "they will read the moved messages too"
)

// noteConsumers names the other applications' consumers of a queue's topic. role names the server, which is a sqsgate.
// defined is nil if its release reports no definitions.
func noteConsumers(notes *migrate.Notes, queue string, defined *api.Definition, role, effect string) {
	if defined == nil || defined.Others == nil {
		notes.Notef("the %s's release does not report whether other applications have consumers on its topics; if so, %s", role, effect)
		return
	}

	others := defined.Others
	if others.Unknown {
		notes.Notef("queue %q: the %s cannot list all consumers of its topic; if other applications have some, %s", queue, role, effect)
	}

	var list []string
	for _, name := range others.Names {
		list = append(list, fmt.Sprintf("%.300q", name))
	}
	if others.Hidden > 0 {
		list = append(list, fmt.Sprintf("%d that the key may not list", others.Hidden))
	}
	if len(list) > 0 {
		notes.Notef("queue %q: its topic at the %s has consumers of other applications (%s); %s", queue, role, strings.Join(list, ", "), effect)
	}
}

// noteSourceConsumers adds the notes about the consumers at the source to its plan.
func (e *endpoint) noteSourceConsumers(plan *migrate.Plan, effect string) {
	plan.NoteDoubtfulConsumers()
	for _, name := range e.names() {
		if saved := e.saved[name]; saved != nil {
			noteConsumers(&plan.Notes, name, withoutDeclared(plan, name, saved.Definition), "source", effect)
		}
	}
}

// withoutDeclared returns the definition of a queue without the other consumers that the plan declares as queues.
// Those have a note of their own.
func withoutDeclared(plan *migrate.Plan, queue string, defined *api.Definition) *api.Definition {
	if defined == nil || defined.Others == nil {
		return defined
	}

	topic, _ := api.SplitName(queue)
	others := *defined.Others
	others.Names = slices.DeleteFunc(slices.Clone(others.Names), func(consumer string) bool { return plan.Find(topic+"@"+consumer) != nil })

	rest := *defined
	rest.Others = &others
	return &rest
}

// noteTargetConsumers prints the notes about the consumers at the target. A move does not depend on them.
func (e *endpoint) noteTargetConsumers(ctx context.Context, out io.Writer) {
	if e.kind == otherServer {
		return
	}

	names := e.names()
	definitions, err := readEach(ctx, names, func(ctx context.Context, name string) (*api.Definition, error) {
		defined, err := e.reportedDefinition(ctx, e.urls[name])
		if err != nil && !isUnknownAttribute(err) {
			defined = &api.Definition{Others: &api.OtherConsumers{Unknown: true}}
		}
		return defined, ctx.Err()
	})
	if err != nil {
		return
	}

	var notes migrate.Notes
	for i, name := range names {
		noteConsumers(&notes, name, definitions[i], "target", consumersOfTarget)
	}
	_ = notes.WriteNotes(out) // A line that cannot be written must not stop the move.
}

// mayOpen reports whether a move may count a queue of the source and receive from it. Either can commit the
// consumer, which another application would then find past its unread messages.
func (e *endpoint) mayOpen(name string) bool {
	saved := e.saved[name]
	return saved == nil || saved.Use() == api.ConsumerUsed
}

// reportUnopened notes the consumers that were only looked up. It returns an error for those that may be queues with messages.
func (e *endpoint) reportUnopened(plan *migrate.Plan, out io.Writer) error {
	const remedy = "if the queue is yours, set its MessageRetentionPeriod at the source, and run the command again"

	var notes migrate.Notes
	var errs []error
	var doubtful []string
	for _, name := range e.names() {
		switch saved := e.saved[name]; {
		case e.mayOpen(name):
		case saved.Use() == api.ConsumerUnknown:
			doubtful = append(doubtful, name)
		case saved.OnlyLookedUp() && plan.Find(name) == nil:
			notes.Notef("queue %q: its messages are not moved, because its consumer was only looked up and may be another application's; %s", name, remedy)
		default:
			errs = append(errs, fmt.Errorf("queue %q: %w, because its consumer was added in YDB, and no client has received from it; %s", name, errUnmovable, remedy))
		}
	}
	_ = notes.WriteNotes(out) // The move has ended either way.

	if len(doubtful) > 0 {
		errs = append(errs, fmt.Errorf("the messages of %q are not moved, because the source cannot say whether those consumers are other applications'; "+
			"give each queue that is yours any tag at the source, and run the command again; for the others, this error is expected", doubtful))
	}
	return errors.Join(errs...)
}

// isOthersConsumer reports whether a listed queue is known to be a consumer that was only looked up.
func (e *endpoint) isOthersConsumer(ctx context.Context, queueURL string) bool {
	if e.kind != sqsgateWithShards {
		return false
	}

	defined, err := e.reportedDefinition(ctx, &queueURL)
	if err != nil || defined.Use != api.ConsumerLookedUp || len(defined.Attributes) > 0 {
		return false
	}
	tags, err := e.ListQueueTags(ctx, &sqs.ListQueueTagsInput{QueueUrl: &queueURL})
	return err == nil && len(tags.Tags) == 0
}
