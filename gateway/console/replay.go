package console

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/operator"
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
		shown.List, err = c.listMessages(ctx, r, p, operator.StateDeleted)
	}
	p.Data = shown
	return err
}

// replayConfirmation is the data of the page that counts the selected deleted messages, and offers to resend them.
type replayConfirmation struct {
	Selection    url.Values
	Search       *search
	Preview      *admin.ReplayPreview // the latest page of the preview
	Shown        int64                // how many matching messages are shown as a sample
	Destinations destinations
	Copies       copyWarnings
}

func (c *Console) confirmReplayView(ctx context.Context, r *http.Request, p *page) error {
	p.template = "replay-confirm"
	p.Tab = "change"
	query, err := c.parseQuery(r)
	if err != nil {
		return err
	}
	query.State = operator.StateDeleted
	shown := &replayConfirmation{Shown: admin.ReplaySampleSize, Destinations: c.destinationsOf(p.Queue)}
	p.Data = shown
	if shown.Selection, err = c.pinTimes(r, p, &query); err != nil {
		return err
	}
	if err := c.previewReplay(ctx, r, query, shown); err != nil {
		return err
	}

	p.keepChoices(shown.Search)
	if !p.asksToConfirm(shown.Search) {
		return nil
	}
	shown.Copies = c.warnOfCopies(ctx, r, operator.Copies{To: p.Chosen("replay", "to"), Replay: true, Since: query.Since})
	repeats, err := admin.RepeatWarnings(ctx, c.opts.Gateway, p.Queue.Name, query, shown.Preview)
	shown.Preview.Warnings = append(shown.Preview.Warnings, repeats...)
	return err
}

// previewReplay counts the deleted messages that would be resent. A long search continues in later HTTP requests.
func (c *Console) previewReplay(ctx context.Context, r *http.Request, query admin.MessageQuery, into *replayConfirmation) error {
	queue := queueName(r)
	w := &admin.Walk{Query: query}
	w.Query.BodyLimit = listedBodyBytes
	if isSingle(&query) {
		w.Limit = 1
	}
	_, _ = fmt.Sscan(r.URL.Query().Get("scanned"), &w.Scanned, &w.Unreadable) // Empty in the first request.
	fetch := func(query admin.MessageQuery) (*admin.ReplayPreview, error) {
		return c.opts.Gateway.PreviewReplay(ctx, queue, admin.ReplayRequest{MessageQuery: query})
	}
	s := new(search)
	current := step{began: time.Now(), first: query.PageToken == ""}
	for page, err := range w.Pages(fetch) {
		if err != nil {
			return err
		}
		into.Preview = page
		for _, m := range page.Sample {
			s.Messages = append(s.Messages, newMessage(queue, m, &query))
		}
		if current.isOver(w) {
			break
		}
	}
	s.Found = into.Preview.Total
	s.Scanned = w.Scanned
	s.Unreadable = w.Unreadable
	s.Remaining = w.Remaining
	if !w.Done {
		s.More = with(r.URL, "after", w.Query.PageToken, "scanned", fmt.Sprint(w.Scanned, w.Unreadable))
	}
	into.Search = s
	c.recordPeek(r, &query, len(s.Messages))
	return nil
}

func (c *Console) startReplay(r *http.Request, form input) (string, error) {
	query, err := c.parseQuery(r)
	if err != nil {
		return "", err
	}
	var rate int64
	if form.text("rate") != "" {
		rate = form.number("rate", 0, admin.MaxReplayRate)
	}
	to := c.queueField(r, form, "to", false)
	if err := form.err(); err != nil {
		return "", err
	}

	request := admin.ReplayRequest{MessageQuery: query, To: to, Rate: int(rate), Plan: form.Get("plan")}
	started, err := c.opts.Gateway.StartReplay(r.Context(), queueName(r), request)
	record := c.event(r, "", queueName(r))
	request.Audit(&record, started, err)
	c.opts.Audit.Record(record)
	return queuePath(queueName(r)) + "/replay", err
}

func (c *Console) cancelReplay(r *http.Request, form input) (string, error) {
	record := c.event(r, "CancelReplay", queueName(r))
	record.Detail = "replay " + form.Get("task")
	_, err := c.opts.Gateway.CancelReplay(r.Context(), queueName(r), form.Get("task"))
	if err != nil {
		record.Outcome, record.Reason = audit.Failure, err.Error()
	}
	c.opts.Audit.Record(record)
	return "", err
}
