package console

import (
	"encoding/json"
	"net/http"
	"strconv"
	"time"

	"sqsgate/gateway/admin"
)

const (
	// maxExports bounds concurrent exports. They last long, so they do not take the slots of pages.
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
	query, err := parseQuery(r)
	query.Limit = admin.MaxMessageLimit
	query.BodyLimit = admin.MaxBodyLimit
	var page *admin.MessageList
	if err == nil {
		page, err = c.opts.Gateway.Messages(r.Context(), queueName(r), query)
	}
	if err != nil {
		c.fail(w, r, p, err)
		return
	}
	c.opts.Audit.Record(c.event(r, "PeekMessages", queueName(r)))
	w.Header().Set("Content-Type", "application/x-ndjson")
	w.Header().Set("Content-Disposition", "attachment; filename="+strconv.Quote(r.PathValue("name")+".jsonl"))
	for writeLines(w, page.Messages) == nil {
		if page.NextPageToken == "" {
			return
		}
		query.PageToken = page.NextPageToken
		page, err = c.opts.Gateway.Messages(r.Context(), queueName(r), query)
		if err != nil {
			break
		}
	}
	panic(http.ErrAbortHandler) // The browser must not take a part for the whole.
}

func writeLines(w http.ResponseWriter, messages []admin.Message) error {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(exportTimeout)) // fails only without a connection
	out := json.NewEncoder(w)
	out.SetEscapeHTML(false)
	for i := range messages {
		if err := out.Encode(&messages[i]); err != nil {
			return err
		}
	}
	return nil
}
