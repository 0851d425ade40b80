package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/human"
	"sqsgate/internal/retry"
)

// replayPoll is the interval at which the progress of a replay is requested.
const replayPoll = 250 * time.Millisecond

// replayCommand starts a replay and follows it. The replay runs in the gateways.
type replayCommand struct {
	confirmedSelection
	To     string `placeholder:"QUEUE" help:"Queue to send the messages to. Default: the same queue."`
	Rate   int    `placeholder:"N" help:"Maximum messages per second, up to 10000. Default: no limit."`
	Status bool   `xor:"task" help:"Follow the latest replay of the queue instead of starting one."`
	Cancel bool   `xor:"task" help:"Stop the running replay of the queue."`
}

// Validate is called by the parser. The gateway checks the other flags.
func (c *replayCommand) Validate() error {
	switch {
	case c.Status || c.Cancel:
		return nil
	case c.State != "" && c.State != admin.MessageDeleted:
		return errors.New("--state does not apply: only deleted messages can be replayed")
	case c.Newest:
		return errors.New("--newest does not apply: a replay keeps the order of the messages")
	}
	c.State = admin.MessageDeleted
	return c.parse()
}

// Run starts, finds or cancels a replay, and waits for its end.
func (c *replayCommand) Run(ctx context.Context, p *process) (err error) {
	var r admin.Replay
	if c.Status || c.Cancel {
		r, err = c.find(ctx, "")
	} else {
		r, err = c.start(ctx, p)
	}
	if err == nil && c.Cancel {
		err = c.call(ctx, http.MethodDelete, c.path("replays/"+r.ID), &r)
	}
	if err != nil || r.ID == "" {
		return err
	}
	status := newStatusLine(p.stderr)
	for catalog.TaskStatus(r.Status).Active() && err == nil && retry.Wait(ctx, replayPoll, nil) {
		status.show("Sent %s", messageCount(int(r.Sent)))
		r, err = c.find(ctx, r.ID)
	}
	status.clear()
	if err != nil {
		return fmt.Errorf("cannot follow the replay, which continues; use --status: %w", err)
	}
	_, _ = fmt.Fprintf(p.stdout, "The replay is %s. It sent %s to %s.\n", human.Line(r.Status), messageCount(int(r.Sent)), human.Line(r.To))
	if r.Trouble != "" {
		return errors.New(human.Line(r.Trouble))
	}
	return nil
}

// start starts the replay, unless the preview finds no messages.
func (c *replayCommand) start(ctx context.Context, p *process) (r admin.Replay, err error) {
	var oldest admin.MessageList
	if err := c.fetch(ctx, c.path("messages?state=deleted&limit=1&body_limit=1"), &oldest); err != nil {
		return r, err
	}
	if oldest.Reach == 0 {
		_, err = fmt.Fprintln(p.stdout, "The topic has no messages left to replay.")
		return r, err
	}
	age := time.Duration(oldest.Time-oldest.Reach) * time.Millisecond
	_, _ = fmt.Fprintf(p.stdout, "The topic reaches back to %s (%v ago).\n", formatMillis(oldest.Reach), age.Round(time.Second))
	if !c.Yes {
		count, err := c.preview(ctx, p, 0, func(*resultPage) {})
		if err != nil {
			return r, err
		}
		_, err = fmt.Fprintf(p.stdout, "Selected %s.\n", messageCount(count))
		if count == 0 {
			return r, err
		}
		if err := confirm(p, "Send the selection to "+human.Line(cmp.Or(c.To, c.Queue))+"?"); err != nil {
			return r, err
		}
	}
	values := c.query.Values()
	values.Set("to", c.To)
	values.Set("rate", strconv.Itoa(c.Rate))
	values.Set("all", strconv.FormatBool(c.All))
	if err := c.call(ctx, http.MethodPost, c.path("replays?"+values.Encode()), &r); err != nil {
		return r, err
	}
	_, _ = fmt.Fprintln(p.stderr, "The replay has started, and continues if this command is interrupted. Use --cancel to stop it.")
	return r, nil
}

// find returns a replay of the queue, or the latest one if id is "".
func (c *replayCommand) find(ctx context.Context, id string) (admin.Replay, error) {
	var list admin.ReplayList
	if err := c.fetch(ctx, c.path("replays"), &list); err != nil {
		return admin.Replay{}, err
	}
	if i := slices.IndexFunc(list.Replays, func(r admin.Replay) bool { return id == "" || r.ID == id }); i >= 0 {
		return list.Replays[i], nil
	}
	return admin.Replay{}, errors.New("the queue has no replay")
}
