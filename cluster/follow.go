package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"

	"sqsgate/internal/repeats"
	"sqsgate/internal/retry"
	"sqsgate/internal/ydb"
	"sqsgate/members"
)

const (
	credit = 1 << 20
	// lingering is how long one that left is among the Others.
	lingering = 10 * time.Second
)

// follow reads the log until ctx ends.
func (c *Cluster) follow(ctx context.Context) {
	var line repeats.Line
	for failures := 0; ctx.Err() == nil; failures++ {
		read, err := c.read(ctx)
		if ctx.Err() != nil {
			return
		}
		if read {
			failures = 0
			line.Over()
		}
		c.mu.Lock()
		c.down = fmt.Errorf("the log of gateways cannot be read: %w", err)
		c.mu.Unlock()
		if !errors.Is(err, ydb.ErrConnecting) && line.News(err) {
			c.logger.LogAttrs(ctx, slog.LevelWarn, "log of gateways is not being followed", slog.Any("error", err))
		}
		sleep(ctx, failures)
	}
}

// read applies the log from where the view ends, or, the first time, the last minute of it.
func (c *Cluster) read(ctx context.Context) (read bool, err error) {
	if err := c.ensure(ctx); err != nil {
		return false, err
	}
	request := ydb.ReadRequest{Path: c.log, Offset: c.Next(), Credit: credit}
	if request.Offset == 0 {
		request.Since = time.Now().Add(-recent)
	}
	reader, err := ydb.OpenReader(ctx, c.opts.Topics, request)
	if err != nil {
		return false, err
	}
	defer reader.Close()
	start, end := reader.Bounds()
	if old, err := older(ctx, c.opts.Topics, c.log, start, end, request.Since); err != nil {
		return false, err
	} else if old {
		end = 0
	}
	c.caughtUp(end)
	for {
		messages, cost, err := reader.Read()
		if err != nil {
			return read, err
		}
		read = true
		if len(messages) == 0 {
			end = 0 // retention has emptied the log
		}
		for i := range messages {
			if messages[i].WriteTime >= request.Since.UnixMilli() { // servers go back to the beginning of a blob
				c.apply(ctx, &messages[i])
			}
		}
		c.caughtUp(end)
		reader.Grant(cost)
	}
}

// older reports whether the last message of [start, end) was written before t: nothing is there
// to be read from t on.
func older(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, log string, start, end int64, t time.Time) (bool, error) {
	if start >= end || t.IsZero() {
		return false, nil
	}
	last, ok, err := ydb.SourceOf(topics, log, 0).At(ctx, end-1)
	return err == nil && (!ok || last.WriteTime < t.UnixMilli()), err
}

// caughtUp begins the first membership when the log was read to the end it had.
func (c *Cluster) caughtUp(end int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.self != (members.ID{}) {
		c.down = nil
		return
	}
	if c.view.Next() >= end {
		c.joinLocked()
	}
}

// apply takes a message of the log.
func (c *Cluster) apply(ctx context.Context, m *ydb.Message) {
	r, err := members.Decode(m.Data)
	if err != nil {
		c.metrics.skipped.Inc()
		c.logger.LogAttrs(ctx, slog.LevelWarn, "record of the log of gateways is skipped", slog.Int64("offset", m.Offset), slog.Any("error", err))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	subject, was := c.view.Member(r.Member)
	outcome := c.view.Apply(m.Offset, r)
	if r.Kind == members.Expel && r.Last == members.Ask {
		c.answer(r.Member, m.Offset)
		return
	}
	delete(c.rounds, r.Member)
	if r.Member == c.self && r.Kind == members.Beat && outcome == members.Counted {
		c.beaten(ctx, m.SeqNo)
	}
	if outcome != members.Counted || r.Kind == members.Beat && was {
		if outcome == members.Refused && r.Kind == members.Join { // it goes on beating
			c.logger.LogAttrs(ctx, slog.LevelError, "gateway is refused: it speaks no protocol in common with a member",
				slog.String("name", r.Name), slog.String("peer", r.Peer))
		}
		return
	}
	c.noteChange(ctx, &r, subject)
}

// answer takes the question at offset whether a member lives: this gateway beats, and looks after
// a while whether another one has.
func (c *Cluster) answer(id members.ID, offset int64) {
	if id == c.self {
		c.beatNow = true
		c.poke()
		return
	}
	time.AfterFunc(answerWithin, func() { c.judge(id, offset) })
}

// beaten notes a beat of this gateway that came back, and what it says of the others.
func (c *Cluster) beaten(ctx context.Context, seq int64) {
	if at, known := c.beats[seq]; known {
		c.sent = at
		for s := range c.beats {
			if s <= seq {
				delete(c.beats, s)
			}
		}
	}
	select {
	case <-c.joined:
	default:
		c.down = nil
		close(c.joined)
	}
	for _, m := range c.view.Members() {
		if m.ID == c.self {
			continue
		}
		if c.rounds[m.ID]++; c.rounds[m.ID] == silence {
			c.rounds[m.ID] = 0
			c.logger.LogAttrs(ctx, slog.LevelWarn, "gateway is silent", slog.String("name", m.Name), slog.String("peer", m.Peer))
			c.pending = append(c.pending, members.Record{Kind: members.Expel, Member: m.ID, Last: m.Last})
			c.poke()
		}
	}
}

// noteChange tells of a change of members; subject is whom it is about, as it was before.
func (c *Cluster) noteChange(ctx context.Context, r *members.Record, subject members.Member) {
	attrs := []slog.Attr{slog.String("name", r.Name), slog.Int("members", len(c.view.Members()))}
	// A gateway that starts reads the last minute of the log, which is no news.
	starting := c.self == (members.ID{})
	switch r.Kind {
	case members.Join, members.Beat:
		c.logger.LogAttrs(ctx, slog.LevelInfo, "gateway has joined", append(attrs, slog.String("peer", r.Peer))...)
	case members.Leave:
		attrs[0] = slog.String("name", subject.Name)
		c.logger.LogAttrs(ctx, slog.LevelInfo, "gateway has left", attrs...)
		c.left = append(c.left, subject)
		time.AfterFunc(lingering, func() { c.forget(subject.ID) })
	case members.Expel:
		attrs[0] = slog.String("name", subject.Name)
		level := slog.LevelInfo
		if !starting {
			level = slog.LevelWarn
			c.metrics.expelled.Inc()
		}
		c.logger.LogAttrs(ctx, level, "gateway was expelled", attrs...)
	}
	if _, member := c.view.Member(c.self); !member && c.self != (members.ID{}) && r.Member != c.self && r.Name == c.opts.Name {
		c.logger.LogAttrs(ctx, slog.LevelError, "another process has joined with the name of this gateway", slog.String("peer", r.Peer))
		c.rival = r.Peer
		c.rejoinLocked(ctx)
	} else if r.Member == c.self && r.Kind == members.Expel {
		c.rejoinLocked(ctx)
	}
	close(c.changed)
	c.changed = make(chan struct{})
}

func (c *Cluster) forget(id members.ID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, m := range c.left {
		if m.ID == id {
			c.left = append(c.left[:i:i], c.left[i+1:]...)
			return
		}
	}
}

// joinLocked begins a membership.
func (c *Cluster) joinLocked() {
	if c.leaving {
		return
	}
	c.self, c.since, c.out, c.rival = newID(), time.Now(), false, ""
	c.sent = time.Time{}
	clear(c.beats)
	clear(c.rounds)
	c.poke()
}

// rejoinLocked begins another membership after a pause: one that is slow should not move
// queues again and again.
func (c *Cluster) rejoinLocked(ctx context.Context) {
	if c.leaving {
		return
	}
	if time.Since(c.since) > stableAfter {
		c.backoff = rejoinAfter
	}
	pause := c.backoff
	c.backoff = min(2*c.backoff, rejoinMost)
	gone := c.self
	c.out = true
	c.pending = nil
	time.AfterFunc(pause, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.self == gone && ctx.Err() == nil && !c.leaving {
			c.joinLocked()
		}
	})
}

// sleep pauses after failures, up to a second.
func sleep(ctx context.Context, failures int) {
	retry.Pauses{First: 50 * time.Millisecond, Last: time.Second}.Wait(ctx, failures)
}
