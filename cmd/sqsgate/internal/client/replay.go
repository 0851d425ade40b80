package client

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/operator"
	"sqsgate/internal/human"
	"sqsgate/internal/retry"
)

// replayPoll is the interval at which the progress of a replay is requested.
const replayPoll = 250 * time.Millisecond

// ReplayCommand starts a replay and follows it. The replay runs in the gateways.
type ReplayCommand struct {
	confirmedSelection
	To     string `placeholder:"QUEUE" help:"Queue to send the messages to. Default: the same queue."`
	Rate   int    `placeholder:"N" help:"Maximum messages per second, up to 10000. Default: no limit."`
	Status bool   `xor:"task" help:"Follow the latest replay of the queue instead of starting one."`
	Cancel bool   `xor:"task" help:"Stop the running replay of the queue."`
}

// Validate is called by the parser. The gateway checks the other flags.
func (c *ReplayCommand) Validate() error {
	switch {
	case c.Status || c.Cancel:
		return nil
	case c.State != "" && c.State != operator.StateDeleted:
		return errors.New("--state does not apply: only deleted messages can be replayed")
	case c.Newest:
		return errors.New("--newest does not apply: a replay keeps the order of the messages")
	}
	c.State = operator.StateDeleted
	return c.parse()
}

// Run starts, finds or cancels a replay, and waits for its end.
func (c *ReplayCommand) Run(ctx context.Context, streams Streams) (err error) {
	var r admin.Replay
	if c.Status || c.Cancel {
		r, err = c.find(ctx, "")
	} else {
		r, err = c.start(ctx, streams)
	}
	if err == nil && c.Cancel {
		err = c.call(ctx, http.MethodDelete, c.path("replays/"+r.ID), &r)
	}
	if err != nil || r.ID == "" {
		return err
	}
	return c.await(ctx, streams, r)
}

// await shows the progress of a replay until it ends, and then its result.
func (c *ReplayCommand) await(ctx context.Context, streams Streams, r admin.Replay) (err error) {
	status := newStatusLine(streams.Stderr)
	lastError := ""
	for catalog.TaskStatus(r.Status).Active() && err == nil {
		if r.LastError != lastError && r.LastError != "" {
			status.clear()
			_, _ = fmt.Fprintln(streams.Stderr, human.Line(r.LastError))
		}
		lastError = r.LastError
		status.show("Sent %s", sentCount(&r))
		if !retry.Wait(ctx, replayPoll, nil) {
			err = ctx.Err()
			break
		}
		r, err = c.find(ctx, r.ID)
	}
	status.clear()
	if err != nil {
		return fmt.Errorf("cannot follow the replay, which continues; use --status: %w", err)
	}
	_, _ = fmt.Fprintf(streams.Stdout, "The replay is %s. It sent %s to %s.\n", human.Line(r.Status), sentCount(&r), human.Line(r.To))
	if r.LastError != "" {
		return errors.New(human.Line(r.LastError))
	}
	if catalog.TaskStatus(r.Status) != catalog.TaskCompleted && !c.Cancel {
		return errors.New("the replay has ended before it sent all messages")
	}
	return nil
}

// sentCount returns the number of messages that a replay has sent, with its total if that is another.
func sentCount(r *admin.Replay) string {
	if r.Total == 0 || r.Sent == r.Total {
		return messageCount(int(r.Sent))
	}
	return fmt.Sprintf("%d of %s", r.Sent, messageCount(int(r.Total)))
}

// start starts a replay of what the preview counts, unless that is nothing.
func (c *ReplayCommand) start(ctx context.Context, streams Streams) (r admin.Replay, err error) {
	preview, err := c.previewReplay(ctx, streams)
	if err != nil {
		return r, err
	}
	_, err = fmt.Fprintf(streams.Stdout, "Selected %s.\n", messageCount(int(preview.Total)))
	if preview.Total == 0 {
		return r, err
	}
	for _, warning := range preview.Warnings {
		_, _ = fmt.Fprintln(streams.Stderr, "Warning:", human.Line(warning))
	}
	if c.asks(streams) {
		if err := confirm(streams, "Send the selection to "+human.Line(cmp.Or(c.To, c.Queue))+"?"); err != nil {
			return r, err
		}
	}
	values := c.values(c.query)
	if preview.Plan != "" {
		values.Set("plan", preview.Plan)
	}
	if err := c.call(ctx, http.MethodPost, c.path("replays?"+values.Encode()), &r); err != nil {
		return r, err
	}
	_, _ = fmt.Fprintln(streams.Stderr, "The replay has started, and continues if this command is interrupted. Use --cancel to stop it.")
	return r, nil
}

// previewReplay prints how far back a replay reaches and, without --yes, a sample. It returns the last page.
func (c *ReplayCommand) previewReplay(ctx context.Context, streams Streams) (last *admin.ReplayPreview, err error) {
	w := &admin.Walk{Query: c.query, Pin: true}
	w.Query.BodyLimit = sampleBytes
	fetch := func(query admin.MessageQuery) (*admin.ReplayPreview, error) {
		return c.request[admin.ReplayPreview](ctx, http.MethodGet, "replay-preview", c.values(query))
	}
	err = follow(streams, w, w.Pages(fetch), func(page *admin.ReplayPreview) error {
		var out bytes.Buffer
		if last == nil {
			printLine(&out, "%s", describeReach(page))
		}
		if last == nil && c.Since+c.Until != "" {
			printLine(&out, "%s", admin.ArrivalTimes)
		}
		last = page
		for i := 0; i < len(page.Sample) && !c.Yes; i++ {
			m := &page.Sample[i]
			printLine(&out, "%s  %s  %s", m.ID, formatMillis(m.Arrived), cmp.Or(m.Body.Text, describeBody(&m.Body)))
		}
		if w.Done && !c.Yes && page.Total > admin.ReplaySampleSize {
			printLine(&out, "... and %d more", page.Total-admin.ReplaySampleSize)
		}
		_, err := streams.Stdout.Write(out.Bytes())
		return err
	})
	c.query.Until = w.Query.Until
	return last, err
}

func describeReach(first *admin.ReplayPreview) string {
	if first.Reach == 0 {
		return "The topic has no messages left to replay."
	}
	age := time.Duration(first.Time-first.Reach) * time.Millisecond
	return fmt.Sprintf("A replay reaches back to %s (%v ago).", formatMillis(first.Reach), age.Round(time.Second))
}

// values returns the parameters of a replay of a query.
func (c *ReplayCommand) values(query admin.MessageQuery) url.Values {
	values := query.Values()
	if c.To != "" {
		values.Set("to", c.To)
	}
	values.Set("rate", strconv.Itoa(c.Rate))
	values.Set("all", strconv.FormatBool(c.All))
	return values
}

// find returns a replay of the queue, or the latest one if id is "".
func (c *ReplayCommand) find(ctx context.Context, id string) (admin.Replay, error) {
	var list admin.ReplayList
	if err := c.fetch(ctx, c.path("replays"), &list); err != nil {
		return admin.Replay{}, err
	}
	if i := slices.IndexFunc(list.Replays, func(r admin.Replay) bool { return id == "" || r.ID == id }); i >= 0 {
		return list.Replays[i], nil
	}
	return admin.Replay{}, errors.New("the queue has no replay")
}
