package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/internal/human"
)

// readerChange holds the arguments of the commands that change a reader.
type readerChange struct {
	readerTarget
	consent
}

// change shows a preview and asks the question, unless --yes is set. It then applies the action.
func (c *readerChange) change(ctx context.Context, streams Streams, action string, values url.Values, question string, preview, done describer) error {
	if c.asks(streams) {
		previewed, err := c.act(ctx, streams, http.MethodGet, action, values, preview)
		if err == nil {
			err = confirm(streams, human.Line(question))
		}
		if err != nil {
			return err
		}
		if previewed.Plan != "" {
			values.Set("plan", previewed.Plan)
		}
	}

	result, err := c.act(ctx, streams, http.MethodPost, action, values, done)
	if _, responded := errors.AsType[*responseError](err); result == nil && !responded {
		return fmt.Errorf("%w; the change may be incomplete, so keep the reader stopped and repeat the command", err)
	}
	return err
}

type seekCommand struct {
	readerChange
	To string `required:"" placeholder:"TARGET" help:"Where the reader continues: oldest, end, a time such as 2026-03-01T14:30:00Z, or an age such as 10m."`

	since int64 // To in Unix milliseconds, or 0 if it is not a time
}

// Validate is called by the parser. It resolves an age or a local time.
func (c *seekCommand) Validate() (err error) {
	if c.To == "" {
		return errors.New("--to is required")
	}
	if c.since, err = admin.ParseSeekTime(c.To, time.Now()); err != nil {
		return fmt.Errorf("--%w", err) // The text begins with the name of the parameter.
	}
	return nil
}

// Run moves the reader.
func (c *seekCommand) Run(ctx context.Context, streams Streams) error {
	to := c.To
	if c.since != 0 {
		to = time.UnixMilli(c.since).Format(time.RFC3339Nano)
	}
	preview := func(out *bytes.Buffer, r *admin.ReaderResult) {
		printMoves(out, r)
		printLine(out, "The reader would skip %s, and read %d again.", messageCount(int(r.Skipped)), r.Repeated)
	}

	err := c.change(ctx, streams, admin.ReaderSeek, url.Values{"to": {to}}, fmt.Sprintf("Move %s to %s?", c.Reader, to), preview, printMoved)
	if err != nil && to != c.To { // An age means a later time when the command is repeated.
		return fmt.Errorf("%w (the same target is --to %s)", err, to)
	}
	return err
}

func printMoves(out *bytes.Buffer, r *admin.ReaderResult) {
	for _, m := range r.Moves {
		printLine(out, "Partition %d: from offset %d to %d", m.Partition, m.From, m.To)
	}
}

func printMoved(out *bytes.Buffer, r *admin.ReaderResult) {
	printMoves(out, r)
	printLine(out, "The reader skips %s, and reads %d again.", messageCount(int(r.Skipped)), r.Repeated)
	if r.Skipped > 0 {
		printLine(out, "If it stores its own positions, call Follow of package topicclient or pgsink before you start it.")
	}
	if r.Repeated > 0 {
		printLine(out, "If it stores its own positions, leave them after a restore of its database. Call Rewind only to handle stored messages again.")
	}
}

type skipCommand struct {
	readerChange
	Partition int64 `required:"" placeholder:"ID" help:"Partition of the message."`
	Offset    int64 `required:"" placeholder:"N" help:"Offset of the message."`
}

// Run skips the message.
func (c *skipCommand) Run(ctx context.Context, streams Streams) error {
	values := url.Values{"partition": {strconv.FormatInt(c.Partition, 10)}, "offset": {strconv.FormatInt(c.Offset, 10)}}
	preview := func(out *bytes.Buffer, r *admin.ReaderResult) { printMessage(out, r.Message) }
	return c.change(ctx, streams, admin.ReaderSkip, values, fmt.Sprintf("Let %s skip this message?", c.Reader), preview, printMoved)
}

type dropCommand struct{ readerChange }

// Run drops the reader.
func (c *dropCommand) Run(ctx context.Context, streams Streams) error {
	preview := func(out *bytes.Buffer, r *admin.ReaderResult) {
		printLine(out, "The reader would lose its offsets, with %s uncommitted.", messageCount(int(r.Skipped)))
		if r.DroppedTopic != "" {
			printLine(out, "The topic %s would be dropped too, with all its messages, because nothing else reads it.", r.DroppedTopic)
		}
	}
	done := func(out *bytes.Buffer, r *admin.ReaderResult) {
		printLine(out, "Dropped the reader %s.", c.Reader)
		if r.DroppedTopic != "" {
			printLine(out, "Dropped the topic %s.", r.DroppedTopic)
		}
	}
	return c.change(ctx, streams, admin.ReaderDrop, url.Values{}, fmt.Sprintf("Drop %s?", c.Reader), preview, done)
}
