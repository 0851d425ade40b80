package client

import (
	"context"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"time"

	"github.com/charmbracelet/x/term"

	"sqsgate/gateway/admin"
)

// queueTarget holds the arguments of a command for one queue.
type queueTarget struct {
	AdminPort
	Queue string `arg:"" help:"Name of the queue."`
}

// selection holds the queue and the flags that select its messages.
type selection struct {
	queueTarget
	Contains   string   `placeholder:"TEXT" help:"Select messages whose decompressed body contains this text."`
	Filter     string   `placeholder:"POLICY" help:"Select messages whose JSON body matches this SNS filter policy."`
	Attributes []string `name:"attribute" sep:"none" placeholder:"NAME=VALUE" help:"Select messages with this message attribute; repeatable."`
	ID         string   `name:"id" help:"Select the message with this message ID."`
	Since      string   `placeholder:"TIME" help:"Select messages that arrived in the queue at or after this time, such as 2026-03-01T14:30:00Z, or at most this long ago, such as 10m."`
	Until      string   `placeholder:"TIME" help:"Select messages that arrived in the queue at or before this time or age. It includes the whole second or day."`
	State      string   `placeholder:"STATE" help:"Select messages that are visible, in_flight, delayed or deleted. Default: all but the deleted ones."`
	Group      string   `placeholder:"ID" help:"Select messages of this message group."`
	Partition  *int64   `placeholder:"ID" help:"Select messages of this partition."`
	Offset     int64    `placeholder:"N" help:"Select messages from this offset of --partition on."`
	Newest     bool     `help:"Begin with the messages that arrived last."`

	query admin.MessageQuery // set by parse
}

// parse checks the flags, and converts ages to times, so that all pages use the same ones.
func (c *selection) parse() (err error) {
	values := url.Values{
		"attribute": c.Attributes, "contains": {c.Contains}, "filter": {c.Filter}, "id": {c.ID}, "since": {c.Since}, "until": {c.Until},
	}
	c.query, err = admin.ParseMessageQuery(values, time.Now())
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

func (c *queueTarget) path(route string) string {
	return "/api/queues/" + url.PathEscape(c.Queue) + "/" + route
}

// request sends a request for a route of the queue, and decodes the response.
func (c *queueTarget) request[R any](ctx context.Context, method, route string, values url.Values) (*R, error) {
	response := new(R)
	if err := c.call(ctx, method, c.path(route)+"?"+values.Encode(), response); err != nil {
		return nil, err
	}
	return response, nil
}

// messages returns the function that requests a page of messages.
func (c *selection) messages(ctx context.Context) func(admin.MessageQuery) (*admin.MessageList, error) {
	return func(query admin.MessageQuery) (*admin.MessageList, error) {
		return c.request[admin.MessageList](ctx, http.MethodGet, "messages", query.Values())
	}
}

// follow passes the pages of a walk to visit, and shows the progress.
func follow[P any](streams Streams, w *admin.Walk, pages iter.Seq2[P, error], visit func(P) error) error {
	status := newStatusLine(streams.Stderr)
	for page, err := range pages {
		status.clear()
		if err == nil {
			err = visit(page)
		}
		if err != nil {
			return err
		}
		if !w.Done {
			status.show("Searched %d messages and found %d; at most %d are left", w.Scanned, w.Found, w.Remaining)
		}
	}
	if w.Unreadable > 0 {
		_, _ = fmt.Fprintf(streams.Stderr, "The search could not decompress the body of %s, which may match too.\n", messageCount(int(w.Unreadable)))
	}
	return nil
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
