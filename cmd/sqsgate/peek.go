package main

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strconv"
	"strings"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/internal/human"
)

// peekCommand prints the messages of a queue from a gateway's admin API.
type peekCommand struct {
	adminPort
	Queue     string `arg:"" help:"Name of the queue."`
	State     string `placeholder:"STATE" help:"Print only messages that are visible, in_flight or delayed."`
	Group     string `placeholder:"ID" help:"Print only messages of this message group."`
	Partition *int64 `placeholder:"ID" help:"Print only messages of this partition."`
	Offset    int64  `placeholder:"N" help:"Start at this offset of --partition."`
	Blocked   bool   `help:"Print the blocked groups of a FIFO queue, each with the message that blocks it."`
	Limit     int    `default:"10" placeholder:"N" help:"Maximum number of messages to print. Default: 10."`
	BodyLimit int    `default:"65536" placeholder:"BYTES" help:"Maximum number of bytes to print of each body, up to 2097152. Default: 65536."`
	PageToken string `placeholder:"TOKEN" help:"Continue where an earlier call stopped."`
	JSON      bool   `name:"json" help:"Print one JSON object per line."`
}

// Validate is called by the parser. The gateway checks the other flags.
func (c *peekCommand) Validate() error {
	if c.Limit < 1 {
		return errors.New("--limit must be at least 1")
	}
	return nil
}

// peekPage holds the response to either kind of peek.
type peekPage struct {
	admin.MessageList
	Groups []admin.BlockedGroup `json:"groups"`
}

// Run prints pages until it has reached the limit or the end of the queue.
func (c *peekCommand) Run(ctx context.Context, p *process) error {
	printed, token := 0, c.PageToken
	for {
		var page peekPage
		if err := c.fetch(ctx, c.path(c.Limit-printed, token), &page); err != nil {
			return err
		}
		if err := c.print(p.stdout, &page); err != nil {
			return err
		}
		printed, token = printed+len(page.Messages)+len(page.Groups), page.NextPageToken
		if token == "" || printed >= c.Limit {
			break
		}
	}
	switch {
	case token != "":
		_, _ = fmt.Fprintf(p.stderr, "More may follow. Raise --limit, or continue with --page-token %s\n", human.Line(token))
	case printed == 0 && c.Blocked:
		_, _ = fmt.Fprintln(p.stderr, "No blocked groups were found.")
	case printed == 0:
		_, _ = fmt.Fprintln(p.stderr, "No messages were found.")
	}
	return nil
}

// path returns the path and query of one page.
func (c *peekCommand) path(most int, token string) string {
	query := url.Values{
		"state": {c.State}, "group": {c.Group}, "page_token": {token}, "offset": {strconv.FormatInt(c.Offset, 10)},
		"limit": {strconv.Itoa(min(most, admin.MaxMessageLimit))}, "body_limit": {strconv.Itoa(c.BodyLimit)},
	}
	if c.Partition != nil {
		query.Set("partition", strconv.FormatInt(*c.Partition, 10))
	}
	list := "/messages?"
	if c.Blocked {
		list = "/blocked-groups?"
	}
	return "/api/queues/" + url.PathEscape(c.Queue) + list + query.Encode()
}

func (c *peekCommand) print(to io.Writer, page *peekPage) error {
	var out bytes.Buffer
	if c.JSON {
		if err := errors.Join(encodeLines(&out, page.Messages), encodeLines(&out, page.Groups)); err != nil {
			return err
		}
		_, err := to.Write(human.JSON(out.Bytes()))
		return err
	}
	for i := range page.Messages {
		printMessage(&out, &page.Messages[i])
	}
	for i := range page.Groups {
		g := &page.Groups[i]
		printLine(&out, "Group %s is blocked (%s); later messages: %d", g.Group, g.Reason, g.Waiting)
		printMessage(&out, &g.Message)
	}
	_, err := to.Write(out.Bytes())
	return err
}

func encodeLines[T any](out io.Writer, list []T) error {
	encoder := json.NewEncoder(out)
	encoder.SetEscapeHTML(false)
	for i := range list {
		if err := encoder.Encode(&list[i]); err != nil {
			return err
		}
	}
	return nil
}

// printLine prints one line that is safe for a terminal.
func printLine(out *bytes.Buffer, format string, args ...any) {
	out.WriteString(human.Line(fmt.Sprintf(format, args...)) + "\n")
}

// printMessage prints the fields that have a value, and then the body. Each line of the body has a
// prefix, so that it cannot pass for a field or another message.
func printMessage(out *bytes.Buffer, m *admin.Message) {
	field := func(name, value string) {
		if value != "" {
			printLine(out, "  %-18s %s", name+":", value)
		}
	}
	state := m.State
	if m.Moving {
		state += ", moving to another queue"
	}
	printLine(out, "Message %s (partition %d, offset %d)", m.ID, m.Partition, m.Offset)
	field("State", state)
	field("Visible at", formatMillis(m.VisibleAt))
	field("Sent", formatMillis(m.Sent))
	field("Receive count", strconv.Itoa(m.ReceiveCount))
	field("First received", formatMillis(m.FirstReceived))
	field("Group", m.Group)
	field("Deduplication ID", m.DeduplicationID)
	field("Dead letter from", m.DeadLetterSource)
	field("Trace header", m.TraceHeader)
	for _, a := range m.Attributes {
		field("Attribute", fmt.Sprintf("%s (%s) = %s", a.Name, a.Type, a.Value))
	}
	field("Body", describeBody(&m.Body))
	for line := range strings.Lines(human.Lines(m.Body.Text) + hex.Dump(m.Body.Binary)) {
		out.WriteString("  | " + strings.TrimSuffix(line, "\n") + "\n")
	}
	out.WriteByte('\n')
}

func describeBody(b *admin.Body) string {
	text := fmt.Sprintf("%d bytes", b.Size)
	switch {
	case b.Trouble != "":
		text += " as stored; " + b.Trouble
	case b.Encoding != "" && b.Encoding != "base64":
		text += fmt.Sprintf(", decompressed from %d bytes of %s", b.StoredSize, b.Encoding)
	}
	if b.Truncated {
		text += fmt.Sprintf("; the first %d are shown", len(b.Text)+len(b.Binary))
	}
	return text
}

// formatMillis formats a Unix time in milliseconds, or returns "" for 0.
func formatMillis(ms int64) string {
	if ms == 0 {
		return ""
	}
	return time.UnixMilli(ms).Format(time.RFC3339)
}
