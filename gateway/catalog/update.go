package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog/internal/replica"
	"sqsgate/internal/retry"
	snsentry "sqsgate/internal/sns/entry"
)

// settleGrace is how long an update may continue after its request has ended, to learn whether its record was void and
// to undo its change of the topic.
const settleGrace = 5 * time.Second

// Edit is a change of attributes.
type Edit struct {
	// Set holds the new values. An empty value removes an attribute, and an empty map changes nothing.
	Set map[string]string
	// DependsOn names the attributes whose current values the edit relies on. Without any, the last writer wins.
	DependsOn []string
	// Declared means that the values come from the configuration. They then replace the stored ones, whereas a client
	// replaces those that GetQueueAttributes has returned.
	Declared bool
}

// lowers returns which period the edit asks to lower. A value that equals the stored one may be a repeated increase.
func (e Edit) lowers(stored map[string]string) lowering {
	isLower := func(name string) bool { return api.QueueInt(e.Set, name) < api.QueueInt(stored, name) }
	_, setsAll := e.Set[attrTopicRetention]
	_, setsUnread := e.Set[attrRetention]
	switch {
	case setsAll && (!e.Declared || stored[attrTopicRetention] == "" || isLower(attrTopicRetention)):
		return lowersAll
	case setsUnread && isLower(attrRetention):
		return lowersUnread
	}
	return lowersNothing
}

// SetAttributes changes attributes of the queue; an empty value removes an attribute. If the change affects the topic,
// the topic is altered first, so that settings that the server rejects are not recorded. The exception is a shorter
// retention, which is applied after the change is recorded. It returns the errors of Get, or ErrRejected.
func (c *Catalog) SetAttributes(ctx context.Context, name string, set map[string]string) (Queue, error) {
	return c.Update(ctx, name, func(Queue) (Edit, error) { return Edit{Set: set}, nil })
}

// Update makes the edit that change returns for the current queue. If another gateway first changes an attribute that
// the edit depends on, Update calls change again. It returns the errors of SetAttributes or of change.
func (c *Catalog) Update(ctx context.Context, name string, change func(Queue) (Edit, error)) (Queue, error) {
	e, err := c.resolver.catchUpAndResolve(ctx, name)
	if err != nil {
		return Queue{}, err
	}
	unlock, err := c.keys.Lock(ctx, e.Name)
	if err != nil {
		return Queue{}, unavailable(err)
	}
	defer unlock()

	settling, release := retry.WithGrace(ctx, settleGrace)
	defer release()
	if deadline, ok := ctx.Deadline(); ok { // WithGrace ignores it
		var cancel context.CancelFunc
		settling, cancel = context.WithDeadline(settling, deadline.Add(settleGrace))
		defer cancel()
	}

	u := update{setter: c.setter, beforeChange: c.beforeChange, name: e.Name, unsettled: map[string]bool{}}
	q, err := u.run(ctx, settling, change)
	if len(u.unsettled) == 0 {
		return q, err
	}
	_, undoErr := u.run(settling, settling, u.undo)
	return q, cmp.Or(err, undoErr)
}

// beforeChange calls Options.BeforeChange if q is a queue. The callback applies the change to a copy of q.
func (c *Catalog) beforeChange(ctx context.Context, q Queue, change func(*Queue)) (finish func()) {
	if c.opts.BeforeChange == nil || snsentry.Is(q.Name) {
		return func() {}
	}
	after := q
	change(&after)
	return c.opts.BeforeChange(ctx, &q, &after)
}

// errOutdated means that a set record was void, because an attribute that it depends on had changed.
var errOutdated = errors.New("the attributes were changed concurrently")

// update is the state of one call of Update.
type update struct {
	*setter
	beforeChange func(ctx context.Context, q Queue, change func(*Queue)) (finish func())
	name         string
	// unsettled holds the attributes for which the topic was altered, although only void records have set them.
	unsettled map[string]bool
}

// run repeats a change until its record is not void. It waits for a conditional record until settling ends.
func (u *update) run(ctx, settling context.Context, change func(Queue) (Edit, error)) (Queue, error) {
	for {
		readAt := u.log.Position()
		e, ok := u.log.Entry(u.name)
		if !ok {
			return Queue{}, fmt.Errorf("setting attributes of queue %s: %w", u.name, ErrNotFound)
		}
		edit, err := change(e.Queue)
		if err != nil || len(edit.Set) == 0 {
			return e.Queue, err
		}

		finish := u.beforeChange(ctx, e.Queue, func(q *Queue) { q.Attributes = replica.Merged(q.Attributes, edit.Set, nil) })
		e, err = u.setAttributes(ctx, e, edit, func(ctx context.Context, r replica.Record, dependsOn []string) (replica.Outcome, error) {
			r.If = replica.NewCondition(e.Attributes, dependsOn, readAt)
			if r.If == nil {
				return u.append(ctx, r)
			}
			if err := ctx.Err(); err != nil {
				return replica.Outcome{}, unavailable(err)
			}
			bounded, cancel := context.WithTimeout(settling, alterTime)
			defer cancel()
			return u.append(bounded, r)
		})
		finish()
		if err == nil {
			return e.Queue, nil
		}
		if !errors.Is(err, errOutdated) {
			return Queue{}, fmt.Errorf("setting attributes of queue %s: %w", u.name, err)
		}
	}
}

// append writes a set record, and keeps u.unsettled up to date.
func (u *update) append(ctx context.Context, r replica.Record) (replica.Outcome, error) {
	o, err := u.log.Append(ctx, r)
	if err != nil {
		return o, err
	}
	for _, name := range slices.AppendSeq(slices.Clone(r.Remove), maps.Keys(r.Set)) {
		if o.Verdict == replica.Outdated && altersTopic(name) {
			u.unsettled[name] = true
		} else {
			delete(u.unsettled, name)
		}
	}
	return o, nil
}

// undo sets the unsettled attributes to their current values, which alters the topic back.
func (u *update) undo(now Queue) (Edit, error) {
	edit := Edit{Set: map[string]string{}, DependsOn: slices.Sorted(maps.Keys(u.unsettled))}
	for _, name := range edit.DependsOn {
		edit.Set[name] = now.Attributes[name]
	}
	return edit, nil
}

// altersTopic reports whether a change of the attribute alters the topic before it is recorded.
func altersTopic(name string) bool {
	return slices.Contains([]string{attrRetention, attrTopicRetention, attrMinPartitions, attrMaxPartitions, attrWriteSpeed}, name)
}
