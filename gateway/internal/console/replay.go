package console

import (
	"context"
	"net/http"
	"net/url"

	"sqsgate/gateway/admin"
	"sqsgate/internal/audit"
)

// replays is the data of a queue's page of deleted messages.
type replays struct {
	List    *messageList   // nil in a live update
	Replays []admin.Replay // newest first
}

func (c *Console) replayView(ctx context.Context, r *http.Request, p *page) error {
	p.template = "replay"
	p.Tab = "replay"
	started, err := c.opts.Gateway.Replays(ctx, p.Queue.Name)
	if err != nil {
		return err
	}
	shown := replays{Replays: started.Replays}
	if !isLiveUpdate(r) {
		shown.List, err = c.listMessages(ctx, r, p, admin.MessageDeleted)
	}
	p.Data = shown
	return err
}

func (c *Console) startReplay(r *http.Request, form url.Values) (string, error) {
	query, err := parseQuery(r)
	if err != nil {
		return "", err
	}
	rate, err := number(form, "rate")
	if err != nil {
		return "", err
	}
	request := admin.ReplayRequest{MessageQuery: query, To: form.Get("to"), Rate: int(rate)}
	started, err := c.opts.Gateway.StartReplay(r.Context(), queueName(r), request)
	record := c.event(r, "", queueName(r))
	request.Audit(&record, started, err)
	c.opts.Audit.Record(record)
	return queuePath(queueName(r)) + "/replay", err
}

func (c *Console) cancelReplay(r *http.Request, form url.Values) (string, error) {
	record := c.event(r, "CancelReplay", queueName(r))
	record.Detail = "replay " + form.Get("task")
	_, err := c.opts.Gateway.CancelReplay(r.Context(), queueName(r), form.Get("task"))
	if err != nil {
		record.Outcome, record.Reason = audit.Failure, err.Error()
	}
	c.opts.Audit.Record(record)
	return "", err
}
