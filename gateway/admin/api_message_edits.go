package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/gorilla/mux"

	"sqsgate/gateway/operator"
	"sqsgate/internal/audit"
	"sqsgate/internal/clock"
)

// registerEdits adds the routes that change messages, and the list of replays.
func (a *queueAPI) registerEdits(r *mux.Router) {
	const queue = "/api/queues/{name:.+}"
	for _, action := range operator.Actions() {
		r.HandleFunc(queue+"/"+action.Route(), a.serve(a.change(a.edit(action.Name)))).Methods(http.MethodPost)
	}
	r.HandleFunc(queue+"/{list:redrive-warnings}", a.serve(a.read(a.redriveWarnings)))
	a.registerReplays(r)
}

// changeHandler changes messages of the queue named in record.Resource. It fills in the audit record, unless the
// parameters are invalid.
type changeHandler func(ctx context.Context, r *http.Request, record *audit.Event) (any, error)

// change checks that a request may change messages, and audits it.
func (a *queueAPI) change(handle changeHandler) func(context.Context, *http.Request) (any, error) {
	return func(ctx context.Context, r *http.Request) (any, error) {
		name, err := pathName(r)
		if err == nil {
			err = a.mayUseMessages(r)
		}
		if err != nil {
			return nil, err
		}
		if a.opts.ReadOnly {
			return nil, &statusError{http.StatusForbidden, "the gateway runs with --console-read-only, which rejects changes to messages"}
		}

		// A change outlasts a full database, so it would take effect with the times of a wrong clock.
		measured, err := a.awaitClock(ctx)
		if err != nil {
			return nil, err
		}
		if !measured {
			return nil, &statusError{http.StatusServiceUnavailable, clock.ErrUnmeasured.Error()}
		}

		record := a.opts.queueEvent(r, name)
		out, err := handle(ctx, r, &record)
		if record.Action != "" {
			a.opts.record(r, record)
		}
		return out, withName(err, name)
	}
}

// edit returns the handler of a delete, redrive or release of messages.
func (a *queueAPI) edit(action string) changeHandler {
	return func(ctx context.Context, r *http.Request, record *audit.Event) (any, error) {
		query, p := changeQuery(r, a.opts.Now(), "to", "all", "positions", "skipped_groups")
		e := Edit{MessageQuery: query, Action: action, To: p.values.Get("to"), All: p.bool("all")}
		e.Positions = p.values.Get("positions")
		e.SkippedGroups = p.values.Get("skipped_groups")
		if p.err != nil {
			return nil, p.err
		}
		result, err := a.queues.EditMessages(ctx, record.Resource, e)
		e.Audit(record, result, err)
		if err != nil && result != nil {
			err = &partialError{err, result}
		}
		return result, err
	}
}

// partialError is the failure of an action that may have changed some messages.
type partialError struct {
	cause  error
	result *EditResult
}

func (e *partialError) Error() string {
	if e.result.Changed == 0 {
		return e.cause.Error()
	}
	return fmt.Sprintf("%v; this request has changed %d of %d messages", e.cause, e.result.Changed, e.result.Matched)
}

func (e *partialError) Unwrap() error { return e.cause }

// wholeResult returns the result if the action has reached the end of its page of messages, and otherwise nil.
func (e *partialError) wholeResult() *EditResult {
	if !errors.As(e.cause, new(*operator.RejectionError)) {
		return nil
	}
	return e.result
}
