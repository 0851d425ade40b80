package console

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"strconv"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/operator"
)

const (
	// maxExports bounds concurrent exports. Exports take long, so they do not count toward the limit on concurrent
	// pages.
	maxExports = 2
	// exportTimeout bounds the writing of one page of an export.
	exportTimeout = time.Minute
	exportRoute   = "messages/export"
)

// exportView counts and checks the selected messages before it offers their download, which cannot say why it fails.
func (c *Console) exportView(ctx context.Context, r *http.Request, p *page) error {
	p.template = "export"
	p.Tab = "change"
	query, err := c.parseQuery(r)
	if err != nil {
		return err
	}
	shown := new(confirmation)
	p.Data = shown
	if shown.Selection, err = c.pinTimes(r, p, &query); err != nil {
		return err
	}

	query.BodyLimit = 1
	shown.Search, err = c.search(r, admin.Walk{Query: query}, 0, c.messagesOf(ctx, r).whole)
	if tooLarge, ok := errors.AsType[oversize](err); ok { // A step cannot show an error page.
		shown.Oversize = string(tooLarge)
		p.Error = "The export would be incomplete. " + err.Error()
		return nil
	}
	return err
}

// export streams the selected messages as lines of JSON, like sqsgate peek --json.
func (c *Console) export(w http.ResponseWriter, r *http.Request) {
	p := c.admit(w, r, c.exports)
	if p == nil {
		return
	}
	defer func() { <-c.exports }()
	query, err := c.parseQuery(r)
	if err != nil {
		c.fail(w, r, p, err)
		return
	}
	query.BodyLimit = operator.MaxBodyLimit
	begun := false
	shown := 0
	defer func() { // Audit even an interrupted export, because it has revealed messages.
		if begun {
			c.recordPeek(r, &query, shown)
		}
	}()
	walk := admin.Walk{Query: query}
	for page, err := range walk.Pages(c.messagesOf(r.Context(), r).whole) {
		if err != nil && !begun {
			c.fail(w, r, p, err)
			return
		}
		if !begun {
			begun = true
			w.Header().Set("Content-Type", "application/x-ndjson")
			w.Header().Set("Content-Disposition", "attachment; filename="+strconv.Quote(r.PathValue("name")+".jsonl"))
		}
		if err == nil {
			_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(exportTimeout)) // fails only without a connection
			shown += len(page.Messages)
			err = admin.WriteLines(w, page.Messages)
		}
		if err != nil {
			c.opts.Logger.Warn("an export was aborted", slog.String("queue", queueName(r)), slog.Any("error", err))
			panic(http.ErrAbortHandler) // Abort, so that the browser does not save a partial export as complete.
		}
	}
}

// oversize is the ID of a message that is too large for an export.
type oversize string

func (id oversize) Error() string {
	return "The message " + string(id) + " exceeds 2 MiB of body, 1 MiB of attributes or 64 KiB of metadata. " +
		"Save it with an SQS or Topic API client before you delete it. sqsgate peek can export the other messages."
}

// whole is a pageSource that rejects a message that an export would truncate, because the user may delete the original
// after exporting it.
func (all pageSource) whole(query admin.MessageQuery) (*admin.MessageList, error) {
	page, err := all(query)
	if err != nil {
		return nil, err
	}
	for _, m := range page.Messages {
		m.Body.Truncated = m.Body.Size > operator.MaxBodyLimit // The query may have a lower limit.
		if m.Truncated() {
			return nil, oversize(m.ID)
		}
	}
	return page, nil
}
