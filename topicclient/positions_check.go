package topicclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	topicapi "sqsgate/internal/ydb"
)

// Follow raises the positions that are behind their partition's commit, so that an application with opts.Positions
// passes the messages that an operator has skipped with a seek or a skip. It fails while a Reader is connected. It is
// safe to repeat.
func Follow(ctx context.Context, opts ReaderOptions) error { return followCommits(ctx, opts, false) }

// Rewind is like [Follow], but also lowers the positions to the commits, so that the application handles messages again
// after a seek back. Do not call it after a restore of its database.
func Rewind(ctx context.Context, opts ReaderOptions) error { return followCommits(ctx, opts, true) }

func followCommits(ctx context.Context, opts ReaderOptions, lower bool) error {
	r, err := newReader(&opts)
	if err != nil || r.positions.Load == nil {
		return cmp.Or(err, errors.New("topicclient: ReaderOptions.Positions is required"))
	}
	d, err := topicapi.Describe(ctx, r.topics, topicapi.DescribeRequest{Path: r.topic, Consumer: opts.Consumer})
	if err != nil {
		return fmt.Errorf("topicclient: %w", err)
	}
	if slices.ContainsFunc(d.Partitions, func(p topicapi.Partition) bool { return p.Reader != "" }) {
		return errors.New("topicclient: the reader is connected; stop all its instances first")
	}
	r.topicID = topicapi.TopicID(d.Topic.GetSelf())
	for _, p := range d.Partitions {
		_, err := r.movePosition(ctx, p.ID, func(ctx context.Context, position Position) (_ Position, err error) {
			if !lower {
				if position, err = r.fit(ctx, position); err != nil || position.Next >= p.Committed {
					return position, err
				}
			}
			position.Next = p.Committed
			position.WrittenAt = time.Time{}
			return r.fit(ctx, position)
		})
		if err != nil {
			return fmt.Errorf("topicclient: %w", err)
		}
	}
	return nil
}

// openPositions identifies the topic. If its consumer has to be added again, it also moves StartAt back to the stored
// positions, because the messages in between would be hidden.
func (r *Reader) openPositions(ctx context.Context, opts *ReaderOptions) error {
	d, err := topicapi.Describe(ctx, r.topics, topicapi.DescribeRequest{Path: r.topic})
	if err != nil {
		return err
	}
	r.topicID = topicapi.TopicID(d.Topic.GetSelf())
	if opts.StartAt.IsZero() || topicapi.ConsumerOf(d.Topic, opts.Consumer) != nil {
		return nil
	}
	for _, partition := range d.Partitions {
		p, err := r.load(ctx, partition.ID, r.topicID)
		if err != nil {
			return err
		}
		if p.hasTime() && p.WrittenAt.Before(opts.StartAt) {
			opts.StartAt = p.WrittenAt
		}
	}
	return nil
}

// startPosition returns the position of a new assignment. d has the consumer's offsets.
func (r *Reader) startPosition(ctx context.Context, d *topicapi.Description, partition int64) (next int64, err error) {
	if !topicapi.SameTopic(r.topicID, topicapi.TopicID(d.Topic.GetSelf())) {
		const advice = "leave the positions as they are, and start the reader again"
		return 0, fmt.Errorf("%w: the topic was recreated; %s", ErrPosition, advice)
	}

	if err := r.begin(ctx, d); err != nil {
		return 0, err
	}

	// An ancestor's own Reader would notice too, but perhaps only after this partition has overtaken its messages.
	var position Position
	for _, id := range append(d.Ancestors(partition), partition) {
		position, err = r.movePosition(ctx, id, func(ctx context.Context, stored Position) (Position, error) {
			return r.checkPosition(ctx, d, stored)
		})
		if err != nil {
			return 0, err
		}
	}
	return position.Next, nil
}

// checkPosition compares a position with the commit, and moves it past the messages that the topic has removed unread.
func (r *Reader) checkPosition(
	ctx context.Context, d *topicapi.Description, position Position,
) (_ Position, err error) {
	p := d.Partition(position.Partition)
	wasRestored := d.Topic.GetAttributes()["_restores"] != "" // See topicd/restore.go.
	// On a cluster, reading one message can cost seconds of the read quota, so a handover avoids it.
	if position.Next != p.Committed || !position.hasTime() || wasRestored {
		if position, err = r.fit(ctx, position); err != nil {
			return position, err
		}
	}

	switch {
	case position.Next < p.Committed:
		return position, behindError(p, position.Next, r.restoreAdvice(p, position.Next))
	case position.Next < p.Start:
		r.warnOfExpiry(p, position.Next)
		// The server may raise the commit to the start, which must not look like a restore later.
		position.Next = p.Start
		return r.fit(ctx, position)
	case position.Next > p.Start && p.Committed <= p.Start && !position.WrittenAt.Before(d.ReadFrom):
		// A consumer that was dropped and added again looks the same as one after a seek, or on a restored server.
		r.aheadWarnings.Do(func() {
			r.warn("the consumer is new or at the oldest message, but reading resumes at a stored position; "+
				"that is expected after a restore or a crash; "+
				"to rebuild a sink instead, stop it and delete its positions, as Drop of pgsink does",
				slog.Int64("partition", p.ID), slog.Int64("position", position.Next), slog.Int64("start", p.Start))
		})
	}
	return position, nil
}

func (r *Reader) warnOfExpiry(p *topicapi.Partition, position int64) {
	r.warn("messages after the stored position have expired",
		slog.Int64("partition", p.ID), slog.Int64("position", position), slog.Int64("start", p.Start))
}

// behindError describes a position that is behind the commit. advice is the remedy after a restore of the database.
func behindError(p *topicapi.Partition, position int64, advice string) error {
	const afterSeek = "call Follow of package topicclient or pgsink instead"
	finding := fmt.Sprintf("partition %d has the position %d, but is finished up to %d", p.ID, position, p.Committed)
	return fmt.Errorf("%w: %s; after a restore of the database, %s; "+
		"after a seek or a skip, or if the reader had no positions, %s", ErrPosition, finding, advice, afterSeek)
}

// restoreAdvice returns the remedy for a restored position that is behind the commit.
func (r *Reader) restoreAdvice(p *topicapi.Partition, position int64) string {
	advice := r.seekAdvice("oldest")
	if position < p.Start {
		removed := fmt.Sprintf("the messages below %d, which the topic has removed", p.Start)
		advice += ", and then call Follow to go on without " + removed
	}
	return advice
}

func (r *Reader) seekAdvice(to string) string {
	command := fmt.Sprintf("sqsgate readers seek %s %s --to %s", r.topic, r.consumer.Name, to)
	return `stop all readers, leave the positions as they are, and run "` + command + `"`
}

// movePosition loads a partition's position, and stores what move makes of it.
func (r *Reader) movePosition(
	ctx context.Context, partition int64, move func(context.Context, Position) (Position, error),
) (Position, error) {
	unbound, err := r.load(ctx, partition, "") // It comes first, because another Reader clears it last.
	stored, err2 := r.load(ctx, partition, r.topicID)
	if err := cmp.Or(err, err2); err != nil {
		return stored, err
	}

	to := stored
	if stored.Next == 0 && unbound.Next > 0 {
		to.Next = unbound.Next
		to.WrittenAt = unbound.WrittenAt
	}
	to, err = move(ctx, to)
	if err == nil && (to.Next != stored.Next || (to.Next > 0 && !to.WrittenAt.Equal(stored.WrittenAt))) {
		err = r.store(ctx, stored, to)
	}
	if err == nil && unbound.Next > 0 && r.topicID != "" { // An earlier call may have failed between its two changes.
		err = r.store(ctx, unbound, Position{Topic: r.topic, Consumer: r.consumer.Name, Partition: partition})
	}
	return to, err
}

func (r *Reader) load(ctx context.Context, partition int64, topicID string) (Position, error) {
	p := Position{Topic: r.topic, TopicID: topicID, Consumer: r.consumer.Name, Partition: partition}
	if err := r.positions.Load(ctx, &p); err != nil {
		return p, fmt.Errorf("loading the position of partition %d: %w", partition, err)
	}
	return p, nil
}

func (r *Reader) store(ctx context.Context, from, to Position) error {
	if !to.hasTime() {
		to.WrittenAt = time.Unix(0, 0).UTC() // MySQL rejects Go's zero time.
	}
	return r.positions.Store(ctx, from, to)
}
