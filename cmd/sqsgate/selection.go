package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"time"

	"github.com/charmbracelet/x/term"

	"sqsgate/gateway/admin"
)

// selection holds the queue and the flags that select its messages.
type selection struct {
	adminPort
	Queue      string   `arg:"" help:"Name of the queue."`
	Contains   string   `placeholder:"TEXT" help:"Select messages whose decompressed body contains this text."`
	Filter     string   `placeholder:"POLICY" help:"Select messages whose JSON body matches this SNS filter policy."`
	Attributes []string `name:"attribute" sep:"none" placeholder:"NAME=VALUE" help:"Select messages with this message attribute; repeatable."`
	ID         string   `name:"id" help:"Select the message with this message ID."`
	Since      string   `placeholder:"TIME" help:"Select messages that arrived in the queue at or after this time, such as 2026-03-01T14:30:00Z, or at most this long ago, such as 10m."`
	Until      string   `placeholder:"TIME" help:"Select messages that arrived in the queue at or before this time or age."`
	State      string   `placeholder:"STATE" help:"Select messages that are visible, in_flight, delayed or deleted. Default: all but the deleted ones."`
	Group      string   `placeholder:"ID" help:"Select messages of this message group."`
	Partition  *int64   `placeholder:"ID" help:"Select messages of this partition."`
	Offset     int64    `placeholder:"N" help:"Select messages from this offset of --partition on."`
	Newest     bool     `help:"Begin with the messages that arrived last."`

	query admin.MessageQuery // set by parse
}

// parse checks the flags, and converts ages to times, so that all pages use the same ones.
func (c *selection) parse() (err error) {
	c.query, err = admin.ParseMessageQuery(url.Values{
		"contains":  {c.Contains},
		"filter":    {c.Filter},
		"attribute": c.Attributes,
		"id":        {c.ID},
		"since":     {c.Since},
		"until":     {c.Until},
	}, time.Now())
	if err != nil {
		return fmt.Errorf("--%w", err) // The text begins with the name of the parameter.
	}
	c.query.State = c.State
	c.query.Group = c.Group
	c.query.Partition = c.Partition
	c.query.Offset = c.Offset
	c.query.Newest = c.Newest
	return nil
}

func (c *selection) path(route string) string {
	return "/api/queues/" + url.PathEscape(c.Queue) + "/" + route
}

// resultPage holds the response to any request for a page of messages.
type resultPage struct {
	admin.MessageList
	Groups   []admin.BlockedGroup `json:"groups"`
	Matched  int                  `json:"matched"`
	Changed  int                  `json:"changed"`
	InFlight int                  `json:"in_flight"`
	NoSource int                  `json:"no_source"`
}

// pager requests the pages of a selection.
type pager struct {
	method, route string // The default method is GET.
	extra         url.Values
	limit         int // of the messages on all pages; 0 = none
	// pin leaves out of this and later walks what arrives after the first request.
	pin bool
}

// walk passes the pages to visit, and shows the progress. It returns the number of messages, and the
// token of the next page if the limit has ended the walk.
func (c *selection) walk(ctx context.Context, p *process, how pager, visit func(*resultPage) error) (count int, token string, err error) {
	status := newStatusLine(p.stderr)
	scanned := int64(0)
	for query := c.query; ; {
		query.Limit = admin.MaxMessageLimit
		if how.limit > 0 {
			query.Limit = min(query.Limit, how.limit-count)
		}
		values := query.Values()
		maps.Copy(values, how.extra)
		var page resultPage
		err := c.call(ctx, cmp.Or(how.method, http.MethodGet), c.path(how.route)+"?"+values.Encode(), &page)
		status.clear()
		if err == nil {
			err = visit(&page)
		}
		if err != nil {
			return count, "", err
		}
		if how.pin && (query.Until == 0 || query.Until > page.Time) {
			query.Until = max(page.Time, query.Since)
			c.query.Until = query.Until
		}
		count += len(page.Messages) + len(page.Groups) + page.Matched
		scanned += page.Scanned
		query.PageToken = page.NextPageToken
		limitReached := how.limit > 0 && count >= how.limit
		if query.PageToken == "" || limitReached {
			return count, query.PageToken, nil
		}
		status.show("Searched %d messages and found %d; at most %d are left", scanned, count, page.Remaining)
	}
}

// statusInterval is the time between the status lines that are not written to a terminal.
const statusInterval = 5 * time.Second

// statusLine shows progress. On a terminal, each line replaces the last.
type statusLine struct {
	out             io.Writer
	terminal, shown bool
	last            time.Time
}

func newStatusLine(out io.Writer) *statusLine {
	f, ok := out.(*os.File)
	return &statusLine{out: out, terminal: ok && term.IsTerminal(f.Fd()), last: time.Now()}
}

func (s *statusLine) show(format string, args ...any) {
	s.clear()
	if s.terminal {
		_, _ = fmt.Fprintf(s.out, format, args...)
		s.shown = true
	} else if time.Since(s.last) >= statusInterval {
		_, _ = fmt.Fprintf(s.out, format+"\n", args...)
		s.last = time.Now()
	}
}

func (s *statusLine) clear() {
	if s.shown {
		_, _ = io.WriteString(s.out, "\r\x1b[K")
		s.shown = false
	}
}

// messageCount returns a number of messages as text.
func messageCount(n int) string {
	if n == 1 {
		return "1 message"
	}
	return strconv.Itoa(n) + " messages"
}
