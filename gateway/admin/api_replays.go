package admin

import (
	"context"
	"net/http"
	"time"

	"github.com/gorilla/mux"

	"sqsgate/gateway/operator"
	"sqsgate/internal/audit"
)

// registerReplays adds the routes that preview, start, cancel and list replays.
func (a *queueAPI) registerReplays(r *mux.Router) {
	const queue = "/api/queues/{name:.+}"
	r.HandleFunc(queue+"/replays", a.serve(a.change(a.startReplay))).Methods(http.MethodPost)
	r.HandleFunc(queue+"/replays/{id}", a.serve(a.change(a.cancelReplay))).Methods(http.MethodDelete)
	r.HandleFunc(queue+"/{list:replays}", a.serve(a.read(func(ctx context.Context, r *http.Request, name string) (any, error) {
		if _, err := parameters(r); err != nil {
			return nil, err
		}
		return a.queues.Replays(ctx, name)
	})))
	r.HandleFunc(queue+"/{list:replay-preview}", a.serve(a.read(a.previewReplay)))
}

// replayRequest parses a ReplayRequest. It also accepts extraParameters.
func replayRequest(r *http.Request, now time.Time, extraParameters ...string) (ReplayRequest, error) {
	query, p := changeQuery(r, now, append(extraParameters, "to", "all", "rate")...)
	request := ReplayRequest{
		MessageQuery: query, To: p.values.Get("to"), Rate: int(p.integer("rate", 0, MaxReplayRate)), All: p.bool("all"),
		Plan: p.values.Get("plan"),
	}
	return request, p.err
}

func (a *queueAPI) previewReplay(ctx context.Context, r *http.Request, name string) (any, error) {
	request, err := replayRequest(r, a.opts.Now())
	if err != nil {
		return nil, err
	}
	page, err := a.queues.PreviewReplay(ctx, name, request)
	if err != nil {
		return nil, err
	}

	if page.NextPageToken == "" && page.Total > 0 {
		others, err := a.queues.CopyWarnings(ctx, name, operator.Copies{To: request.To, Replay: true, Since: request.Since})
		if err != nil {
			return nil, err
		}
		page.Warnings = append(page.Warnings, others...)

		repeats, err := RepeatWarnings(ctx, a.queues, name, request.MessageQuery, page)
		if err != nil {
			return nil, err
		}
		page.Warnings = append(page.Warnings, repeats...)
	}

	a.recordPeek(r, name, &request.MessageQuery, len(page.Sample))
	return page, nil
}

func (a *queueAPI) startReplay(ctx context.Context, r *http.Request, record *audit.Event) (any, error) {
	request, err := replayRequest(r, a.opts.Now(), "plan")
	if err != nil {
		return nil, err
	}
	started, err := a.queues.StartReplay(ctx, record.Resource, request)
	request.Audit(record, started, err)
	return started, err
}

func (a *queueAPI) cancelReplay(ctx context.Context, r *http.Request, record *audit.Event) (any, error) {
	if _, err := parameters(r); err != nil {
		return nil, err
	}
	id := mux.Vars(r)["id"]
	replay, err := a.queues.CancelReplay(ctx, record.Resource, id)
	record.Action = "CancelReplay"
	record.Detail = "replay " + id
	auditOutcome(record, err)
	return replay, err
}
