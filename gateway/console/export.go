package console

import (
	"fmt"
	"log/slog"
	"net/http"
	"strconv"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/operator"
	"sqsgate/internal/human"
)

const (
	// maxExports bounds concurrent exports. Exports take long, so they do not count toward the limit on concurrent
	// pages.
	maxExports = 2
	// exportTimeout bounds the writing of one page of an export.
	exportTimeout = time.Minute
)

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
	for page, err := range admin.Pages(&admin.Walk{Query: query}, c.messagesOf(r.Context(), r)) {
		if err == nil {
			err = checkWhole(page.Messages)
		}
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

// checkWhole rejects a message that an export would truncate, because the user may delete the original after
// exporting it.
func checkWhole(messages []operator.Message) error {
	for i := range messages {
		if m := &messages[i]; m.Truncated() {
			text := fmt.Sprintf("The message %s exceeds 2 MiB of body, 1 MiB of attributes or 64 KiB of metadata. "+
				"Save it with an SQS or Topic API client before you delete it. sqsgate peek can export the other messages.", human.Line(m.ID))
			return &failure{http.StatusConflict, "The export would be incomplete", text}
		}
	}
	return nil
}
