package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"text/tabwriter"

	"sqsgate/gateway/admin"
	"sqsgate/internal/human"
)

// ReadersCommand shows and changes the Topic API readers of a queue's topic.
type ReadersCommand struct {
	List listReadersCommand `cmd:"" help:"List the Topic API readers of a queue's topic, with their backlogs."`
	Show showReaderCommand  `cmd:"" help:"Print a reader's offset and backlog in each partition."`
	Peek peekReaderCommand  `cmd:"" help:"Print the oldest message that a reader has not committed."`
	Seek seekCommand        `cmd:"" help:"Move a stopped reader to a time, to the oldest message or to the end."`
	Skip skipCommand        `cmd:"" help:"Move a stopped reader past the first uncommitted message of a partition."`
	Drop dropCommand        `cmd:"" help:"Remove a stopped reader's consumer, and a deleted queue's topic with its last reader."`
}

// readersTarget holds the arguments that all commands for readers have.
type readersTarget struct {
	queueTarget
	JSON bool `name:"json" help:"Print one JSON object per line."`
}

// readerTarget holds the arguments of the commands for one reader.
type readerTarget struct {
	readersTarget
	Reader string `arg:"" help:"Name of the reader's consumer."`
}

type listReadersCommand struct{ readersTarget }

// Run prints the readers.
func (c *listReadersCommand) Run(ctx context.Context, streams Streams) error {
	return c.print(ctx, streams, "", func(out io.Writer, readers []admin.Reader) {
		_, _ = fmt.Fprintln(out, "READER\tCONNECTED\tUNCOMMITTED\tOLDEST")
		for i := range readers {
			r := &readers[i]
			columns := fmt.Sprintf("%t\t%s", r.Connected, backlogColumns(r.ReaderBacklog))
			if r.LastError != "" {
				columns = "unknown\tunknown\tunknown"
			}
			_, _ = fmt.Fprintf(out, "%s\t%s\n", human.Escaped(r.Name), columns)
		}
	})
}

// print prints one reader, or all for "", as JSON or as a table. It fails if a reader could not be described.
func (c *readersTarget) print(ctx context.Context, streams Streams, reader string, table func(io.Writer, []admin.Reader)) error {
	list, err := c.request[admin.ReaderList](ctx, http.MethodGet, "readers", url.Values{"reader": {reader}})
	switch {
	case err != nil:
		return err
	case len(list.Readers) == 0:
		_, err = fmt.Fprintln(streams.Stderr, "The queue's topic has no readers.")
	case c.JSON:
		err = admin.WriteLines(streams.Stdout, list.Readers)
	default:
		out := tabwriter.NewWriter(streams.Stdout, 0, 0, 2, ' ', 0)
		table(out, list.Readers)
		err = out.Flush()
	}

	for i := range list.Readers {
		if r := &list.Readers[i]; r.LastError != "" {
			err = errors.Join(err, fmt.Errorf("cannot describe the reader %s: %s", r.Name, r.LastError))
		}
	}
	return err
}

func backlogColumns(b admin.ReaderBacklog) string {
	age := formatAge(b.AgeSeconds)
	switch {
	case b.Uncommitted == 0:
		age = "-"
	case b.AgeIsMinimum:
		age = "at least " + age
	}
	return fmt.Sprintf("%d\t%s", b.Uncommitted, age)
}

type showReaderCommand struct{ readerTarget }

// Run prints the reader's partitions.
func (c *showReaderCommand) Run(ctx context.Context, streams Streams) error {
	if c.Reader == "" {
		return errors.New("the reader's name is empty")
	}
	return c.print(ctx, streams, c.Reader, func(out io.Writer, readers []admin.Reader) {
		_, _ = fmt.Fprintln(out, "PARTITION\tOFFSET\tEND\tUNCOMMITTED\tOLDEST\tWAITS FOR\tSESSION")
		for _, p := range readers[0].Partitions {
			waitsFor := strings.Trim(fmt.Sprint(p.WaitsFor), "[]")
			_, _ = fmt.Fprintf(out, "%d\t%d\t%d\t%s\t%s\t%s\n",
				p.ID, p.Offset, p.EndOffset, backlogColumns(p.ReaderBacklog), orDash(waitsFor), orDash(p.Session))
		}
		if readers[0].Uncommitted > 0 {
			_, _ = fmt.Fprintln(out, "\nTo see the oldest uncommitted message:", c.commandLine(admin.ReaderPeek))
		}
	})
}

// commandLine returns the beginning of another command for the same reader.
func (c *readerTarget) commandLine(action string) string {
	return human.Line(fmt.Sprintf("sqsgate readers %s %s %s", action, c.Queue, c.Reader))
}

// act previews or applies an action, and prints the result as JSON or else with describe.
func (c *readerTarget) act(ctx context.Context, streams Streams, method, action string, values url.Values, describe describer) (*admin.ReaderResult, error) {
	values.Set("reader", c.Reader)
	result := new(admin.ReaderResult)
	if err := c.callWithin(ctx, admin.ReaderTimeout+adminTimeout, method, c.path("readers/"+action)+"?"+values.Encode(), result); err != nil {
		return nil, err
	}
	return result, printList(streams.Stdout, c.JSON, []admin.ReaderResult{*result}, describe)
}

// describer prints the result of an action for a person.
type describer func(*bytes.Buffer, *admin.ReaderResult)

type peekReaderCommand struct {
	readerTarget
	Partition *int64    `placeholder:"ID" help:"Look only at this partition."`
	BodyLimit bodyLimit `default:"64KiB" placeholder:"SIZE" help:"Maximum size to print of the body, up to 2MiB. Default: 64KiB."`
}

// Run prints the message.
func (c *peekReaderCommand) Run(ctx context.Context, streams Streams) error {
	query := admin.MessageQuery{Partition: c.Partition, BodyLimit: int(c.BodyLimit)}
	_, err := c.act(ctx, streams, http.MethodGet, admin.ReaderPeek, query.Values(), func(out *bytes.Buffer, r *admin.ReaderResult) {
		if r.Message == nil {
			printLine(out, "There is no uncommitted message.")
			return
		}
		printMessage(out, r.Message)
		printLine(out, "To skip it, stop the reader and run: %s --partition %d --offset %d",
			c.commandLine(admin.ReaderSkip), r.Message.Partition, r.Message.Offset)
	})
	return err
}
