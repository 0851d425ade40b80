package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"sqsgate/config"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/operator"
	"sqsgate/internal/human"
)

// PeekCommand prints the messages of a queue from a gateway's admin API.
type PeekCommand struct {
	selection
	Blocked   bool      `help:"Print the blocked groups of a FIFO queue, each with the message that blocks it. Those with the most receives come first."`
	Limit     int       `default:"10" placeholder:"N" help:"Maximum number of messages to print, or 0 for all. Default: 10."`
	BodyLimit bodyLimit `default:"64KiB" placeholder:"SIZE" help:"Maximum size to print of each body, up to 2MiB. Default: 64KiB."`
	PageToken string    `placeholder:"TOKEN" help:"Continue where an earlier call stopped."`
	JSON      bool      `name:"json" help:"Print one JSON object per line. With --body-limit 2MiB, fail if a message is truncated."`
}

// bodyLimit is a size like those of the server's settings, or an integer in any form that other flags accept.
type bodyLimit config.Bytes

// UnmarshalText is called by the parser.
func (l *bodyLimit) UnmarshalText(text []byte) error {
	n, err := strconv.ParseInt(string(text), 0, 64)
	if err != nil {
		return (*config.Bytes)(l).UnmarshalText(text)
	}

	*l = bodyLimit(n)
	return nil
}

// Validate is called by the parser. The gateway checks the other flags.
func (c *PeekCommand) Validate() error {
	if c.Limit < 0 {
		return errors.New("--limit must not be negative")
	}
	if c.BodyLimit < 1 {
		return errors.New("--body-limit must be at least 1")
	}
	return c.parse()
}

// Run prints pages until it has reached the limit or the end of the queue.
func (c *PeekCommand) Run(ctx context.Context, streams Streams) error {
	w := &admin.Walk{Query: c.query, Limit: int64(c.Limit)}
	w.Query.BodyLimit = int(c.BodyLimit)
	w.Query.PageToken = c.PageToken

	var truncated truncations
	var err error
	if c.Blocked {
		err = c.printGroups(ctx, streams, w, &truncated)
	} else {
		err = c.printMessages(ctx, streams, w, &truncated)
	}
	if err != nil {
		return err
	}

	switch {
	case w.Query.PageToken != "":
		_, _ = fmt.Fprintf(streams.Stderr, "More may follow. Raise --limit, or continue with --page-token %s\n", human.Line(w.Query.PageToken))
	case w.Found == 0 && c.Blocked:
		_, _ = fmt.Fprintln(streams.Stderr, noBlockedGroups)
	case w.Found == 0:
		_, _ = fmt.Fprintln(streams.Stderr, "No messages were found.")
	}
	return c.checkExport(streams, truncated)
}

func (c *PeekCommand) printMessages(ctx context.Context, streams Streams, w *admin.Walk, truncated *truncations) error {
	return follow(streams, w, w.Pages(c.messages(ctx)), func(page *admin.MessageList) error {
		for i := range page.Messages {
			truncated.note(&page.Messages[i])
		}
		return printList(streams.Stdout, c.JSON, page.Messages, printMessage)
	})
}

func (c *PeekCommand) printGroups(ctx context.Context, streams Streams, w *admin.Walk, truncated *truncations) error {
	status := newStatusLine(streams.Stderr)
	read := 0
	fetch := func(query admin.MessageQuery) (*admin.BlockedGroupList, error) {
		if read > 0 {
			status.show("Read %d blocked groups", read)
		}
		page, err := c.request[admin.BlockedGroupList](ctx, http.MethodGet, "blocked-groups", query.Values())
		status.clear()
		if err == nil {
			read += len(page.Groups)
		}
		return page, err
	}

	var rankingNote string
	ranked := func(query admin.MessageQuery) (*admin.BlockedGroupList, error) {
		page, note, err := admin.RankGroups(query, fetch)
		rankingNote = cmp.Or(rankingNote, note)
		return page, err
	}

	for page, err := range w.Pages(ranked) {
		if err != nil {
			return err
		}
		for i := range page.Groups {
			truncated.note(&page.Groups[i].Message)
		}
		if err := printList(streams.Stdout, c.JSON, page.Groups, printGroup); err != nil {
			return err
		}
	}

	if rankingNote != "" {
		_, _ = fmt.Fprintln(streams.Stderr, human.Line(rankingNote))
	}
	return nil
}

// truncations counts the messages that were not printed whole.
type truncations struct {
	count   int
	firstID string
}

func (t *truncations) note(m *operator.Message) {
	if m.Truncated() {
		t.count++
		t.firstID = cmp.Or(t.firstID, m.ID)
	}
}

// checkExport fails if even the highest body limit has not saved every message whole, so that a script does not go on
// to delete them. A lower limit asks for parts of messages, so it gets only a warning.
func (c *PeekCommand) checkExport(streams Streams, truncated truncations) error {
	if !c.JSON || truncated.count == 0 {
		return nil
	}
	if c.BodyLimit < operator.MaxBodyLimit {
		_, _ = fmt.Fprintln(streams.Stderr, "Some messages are truncated. Raise --body-limit to 2MiB to export them whole.")
		return nil
	}

	return fmt.Errorf("the export is incomplete: it truncates %s, beginning with %s. "+
		"It holds at most 2 MiB of a body, 1 MiB of attributes and 64 KiB of metadata. "+
		"Save larger messages with an SQS or Topic API client before you delete them",
		messageCount(truncated.count), human.Line(truncated.firstID))
}

// printList prints the entries of a page as lines of JSON, or else with printEntry.
func printList[T any](to io.Writer, asJSON bool, list []T, printEntry func(*bytes.Buffer, *T)) error {
	if asJSON {
		return admin.WriteLines(to, list)
	}
	var out bytes.Buffer
	for i := range list {
		printEntry(&out, &list[i])
	}
	_, err := to.Write(out.Bytes())
	return err
}

const noBlockedGroups = `No blocked groups were found.
A failing message is not listed while it waits for its next receive. To find it, follow docs/runbooks.md#a-poison-message.`

const poisonAdvice = `  Possible poison message: it is received or paused again and again, so its handler probably fails or outlasts the visibility timeout.
  If the messages of other groups are paused too, first check whether a service that the handler needs is down.
  To set the message aside, stop the workers, release the group, and redrive the message to a dead-letter queue. Follow docs/runbooks.md#a-poison-message.
`

// printGroup prints what one partition knows of a group. After a split, a group can be in several partitions.
func printGroup(out *bytes.Buffer, g *admin.BlockedGroup) {
	state := "is blocked"
	switch g.Reason {
	case admin.BlockedByParent:
		state = "must first finish its messages from before a split"
	case admin.BlockedMoving:
		state = "waits until its dead-letter queue or another destination has stored a message"
	}

	printLine(out, "Group %s %s (%s); later messages: %d in partition %d", g.Group, state, g.Reason, g.Waiting, g.Message.Partition)
	if g.MaybePoison {
		out.WriteString(poisonAdvice)
	}
	printMessage(out, &g.Message)
}

// printLine prints one line that is safe for a terminal.
func printLine(out *bytes.Buffer, format string, args ...any) {
	out.WriteString(human.Line(fmt.Sprintf(format, args...)) + "\n")
}

// printMessage prints the fields that have a value, and then the body. Each line of the body has a
// prefix, so that it cannot pass for a field or another message.
func printMessage(out *bytes.Buffer, m *operator.Message) {
	field := func(name, value string) {
		if value != "" {
			printLine(out, "  %-18s %s", name+":", value)
		}
	}
	state := m.State
	if m.Moving {
		state += ", moving to another queue"
	}
	if m.Stalled {
		state += " that cannot store it at present"
	}
	if m.Rejected {
		state += ", held because another queue has rejected it"
	}
	if m.Paused {
		state += ", paused by a client"
	}
	if m.TooLarge {
		state += ", held because it exceeds receive.max_response_bytes"
	}
	printLine(out, "Message %s (partition %d, offset %d)", m.ID, m.Partition, m.Offset)
	field("State", state)
	field("Visible at", formatMillis(m.VisibleAt))
	field("Sent", formatMillis(m.Sent))
	field("Receive count", strconv.Itoa(m.ReceiveCount))
	if m.PauseCount > 0 {
		field("Pause count", strconv.Itoa(m.PauseCount))
	}
	field("First received", formatMillis(m.FirstReceived))
	field("Group", m.Group)
	field("Deduplication ID", m.DeduplicationID)
	if m.DeadLetterReason != "" {
		field("Dead letter since", formatMillis(m.Arrived))
	}
	if m.DeadLetterSubscription == "" {
		field("Dead letter from", m.DeadLetterSource)
	} else {
		field("Dead letter from", "subscription "+m.DeadLetterSubscription+" to "+m.DeadLetterSource)
	}
	field("Reason", m.DeadLetterReason)
	field("Trace header", m.TraceHeader)
	for _, a := range m.Attributes {
		field("Attribute", fmt.Sprintf("%s (%s) = %s", a.Name, a.Type, a.Value))
	}
	for _, item := range m.Metadata {
		if item.Base64 {
			item.Key += " (base64)"
		}
		field("Other metadata", item.Key+" = "+item.Value)
	}
	field("Body", describeBody(&m.Body))
	for line := range strings.Lines(human.Lines(m.Body.Text) + hex.Dump(m.Body.Binary)) {
		out.WriteString("  | " + strings.TrimSuffix(line, "\n") + "\n")
	}
	out.WriteByte('\n')
}

func describeBody(b *operator.Body) string {
	text := fmt.Sprintf("%d bytes", b.Size)
	switch {
	case b.LastError != "":
		text += " as stored; " + b.LastError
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
