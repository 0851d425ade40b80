package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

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
func noteConsumers(notes *migrate.Notes, queue string, defined *api.Definition, role, effect string) {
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
	for _, name := range e.names() {
		if saved := e.saved[name]; saved != nil {
			noteConsumers(&plan.Notes, name, saved.Definition, "source", effect)
		}
	}
}

// checkConsumers returns an error if a source of release 0.22 lists a consumer that may be another application's as a
// queue. A declaration or a move would take that consumer.
func (e *endpoint) checkConsumers() error {
	names := slices.DeleteFunc(e.names(), func(name string) bool {
		saved := e.saved[name]
		return saved == nil || saved.Definition.Use == "" || saved.Definition.Use == api.ConsumerUsed
	})
	if len(names) == 0 {
		return nil
	}
	return fmt.Errorf("the source cannot say whether %q are queues, or consumers of other applications; upgrade the source, "+
		"or set the MessageRetentionPeriod of those that are yours, and call DeleteQueue for the others", names)
}

// noteTargetConsumers prints the notes about the consumers at the target. A move does not depend on them.
func (e *endpoint) noteTargetConsumers(ctx context.Context, out io.Writer) {
	if e.kind == otherServer {
		return
	}

	names := e.names()
	definitions, err := readEach(ctx, names, func(ctx context.Context, name string) (*api.Definition, error) {
		defined, err := e.reportedDefinition(ctx, e.urls[name])
		if err != nil {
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
